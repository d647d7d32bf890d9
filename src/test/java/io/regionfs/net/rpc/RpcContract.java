package io.regionfs.net.rpc;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Piece;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.proto.SetXattr;
import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntUnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What every transport keeps; a leaf says how one is made. */
@SuppressWarnings("MustBeClosedChecker") // the transport closes what a test leaves open
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
public abstract class RpcContract {
  protected static final Duration LONG = Duration.ofSeconds(60);
  private static final Duration SHORT = Duration.ofMillis(200);
  private static final int CALLS_OF_A_THREAD = Rounds.of(50, 400, 400);

  private final ExecutorService threads = Executors.newCachedThreadPool();
  private RpcTransport transport;

  protected abstract RpcTransport createTransport() throws IOException;

  protected RpcTransport transport() {
    return transport;
  }

  @BeforeEach
  void open() throws IOException {
    transport = createTransport();
  }

  @AfterEach
  void close() throws InterruptedException {
    transport.close();
    transport.close();
    threads.shutdownNow();
    assertThat(threads.awaitTermination(60, TimeUnit.SECONDS)).as("every call ended").isTrue();
  }

  /** Where the transport under test can listen. */
  protected InetAddress address() {
    return InetAddress.getLoopbackAddress();
  }

  protected final InetSocketAddress anyPort() {
    return new InetSocketAddress(address(), 0);
  }

  /** Answers with the request's sequence as the detail and the xattr value as the value. */
  protected static void echo(Request request, RpcResponder responder) {
    responder.reply(echoOf(request));
  }

  protected static Reply echoOf(Request request) {
    return Reply.newBuilder()
        .setDetail(Long.toString(request.getSequence()))
        .setValue(request.getOperation().getSetXattr().getValue())
        .build();
  }

  protected static Request request(long sequence) {
    return Request.newBuilder()
        .setClientId(7)
        .setSequence(sequence)
        .setQuery(Query.newBuilder().setService(Ping.getDefaultInstance()))
        .build();
  }

  protected static Request request(long sequence, ByteString payload) {
    return Request.newBuilder()
        .setClientId(7)
        .setSequence(sequence)
        .setOperation(Operation.newBuilder().setSetXattr(SetXattr.newBuilder().setValue(payload)))
        .build();
  }

  protected static ByteString randomBytes(long seed, int length) {
    byte[] bytes = new byte[length];
    new Random(seed).nextBytes(bytes);
    return ByteString.copyFrom(bytes);
  }

  protected static RpcException failureOf(RpcClient client, Request request, Duration deadline) {
    return catchThrowableOfType(RpcException.class, () -> client.call(request, deadline));
  }

  protected <T> Future<T> start(Callable<T> task) {
    return threads.submit(task);
  }

  @Test
  void aRequestIsAnswered() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echo);
        RpcClient client = transport.client(server.address())) {
      assertThat(server.address().getPort()).isPositive();
      for (int i = 0; i < 100; i++) {
        Request request = request(i, randomBytes(i, i * 50));
        assertThat(client.call(request, LONG)).isEqualTo(echoOf(request));
      }
    }
  }

  protected boolean carriesPayloads() {
    return true;
  }

  /** The client's id is the length, and the sequence the seed. The detail says where they are. */
  protected static void sendBytes(Request request, RpcResponder responder) {
    int length = (int) request.getClientId();
    ByteString bytes = randomBytes(request.getSequence(), length);
    long address = responder.attachPayload(length);
    if (address == 0) {
      responder.reply(Reply.newBuilder().setValue(bytes).build());
    } else {
      RawMemory.put(address, bytes.toByteArray(), 0, length);
      responder.reply(Reply.newBuilder().setDetail("payload").build());
    }
  }

  protected static Request requestOfBytes(long seed, int length) {
    return request(seed).toBuilder().setClientId(length).build();
  }

  protected static ByteString bytesOf(Payload payload, int length) {
    byte[] bytes = new byte[length];
    RawMemory.get(payload.address(), bytes, 0, length);
    return ByteString.copyFrom(bytes);
  }

  /** Returns whether the bytes came as a payload. */
  protected static boolean fetch(RpcClient client, long seed, int length, int capacity)
      throws Exception {
    try (Payload payload = new Payload(capacity)) {
      Reply reply = client.call(requestOfBytes(seed, length), LONG, () -> false, payload);
      boolean beside = !reply.getDetail().isEmpty();
      ByteString found = beside ? bytesOf(payload, length) : reply.getValue();
      assertThat(found.equals(randomBytes(seed, length))).as("bytes of seed %d", seed).isTrue();
      return beside;
    }
  }

  @Test
  void eachCallerGetsItsOwnPayloadIfItHasOfferedEnoughMemory() throws Exception {
    int[] lengths = {1, 33, 110_000, 256 << 10, (256 << 10) + 1, 1_000_000};
    try (RpcServer server = transport.serve(anyPort(), RpcContract::sendBytes);
        RpcClient client = transport.client(server.address())) {
      assertThat(fetch(client, 1, 50_000, 49_999)).isFalse();
      List<Future<Boolean>> calls = new ArrayList<>();
      for (int i = 0; i < 36; i++) {
        int seed = i;
        int length = lengths[i % lengths.length];
        calls.add(start(() -> fetch(client, seed, length, length)));
      }
      for (Future<Boolean> call : calls) {
        assertThat(call.get()).isEqualTo(carriesPayloads());
      }
    }
  }

  @Test
  void manyThreadsShareAClientAndEachGetsItsOwnReplies() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echo);
        RpcClient client = transport.client(server.address())) {
      callFromManyThreads(client, i -> 1 + (i % 7) * 300);
    }
  }

  /**
   * Forty threads with many calls each; every reply has to be the right one.
   *
   * @param payloadBytes by the number of the call in its thread
   */
  protected final void callFromManyThreads(RpcClient client, IntUnaryOperator payloadBytes)
      throws Exception {
    List<Future<Integer>> callers = new ArrayList<>();
    for (int thread = 0; thread < 40; thread++) {
      long base = thread * 1_000_000L;
      callers.add(start(() -> callMany(client, base, payloadBytes)));
    }
    for (Future<Integer> caller : callers) {
      assertThat(caller.get()).isEqualTo(CALLS_OF_A_THREAD);
    }
  }

  private static int callMany(RpcClient client, long base, IntUnaryOperator payloadBytes)
      throws Exception {
    int right = 0;
    for (int i = 0; i < CALLS_OF_A_THREAD; i++) {
      Request request = request(base + i, randomBytes(base + i, payloadBytes.applyAsInt(i)));
      right += client.call(request, LONG).equals(echoOf(request)) ? 1 : 0;
    }
    return right;
  }

  @Test
  void repliesMayComeFromOtherThreadsAndInAnyOrder() throws Exception {
    Queue<Runnable> held = new ConcurrentLinkedQueue<>();
    RpcHandler hold = (request, responder) -> held.add(() -> echo(request, responder));
    try (RpcServer server = transport.serve(anyPort(), hold);
        RpcClient client = transport.client(server.address())) {
      List<Future<Reply>> calls = new ArrayList<>();
      for (int i = 0; i < 8; i++) {
        long sequence = i;
        calls.add(start(() -> client.call(request(sequence), LONG)));
        await("request " + i, () -> held.size() == sequence + 1);
      }
      List<Runnable> replies = new ArrayList<>(held);
      for (int i = replies.size() - 1; i >= 0; i--) {
        replies.get(i).run();
        assertThat(calls.get(i).get().getDetail()).isEqualTo(Integer.toString(i));
      }
    }
  }

  private static void echoOnlyEven(Request request, RpcResponder responder) {
    if (request.getSequence() % 2 == 0) {
      echo(request, responder);
    }
  }

  @Test
  void aHandlerThatNeverAnswersCostsTheCallerItsDeadline() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echoOnlyEven);
        RpcClient client = transport.client(server.address())) {
      assertThat(client.call(request(2), LONG).getDetail()).as("connected").isEqualTo("2");
      RpcException failure = failureOf(client, request(1), SHORT);
      assertThat(failure.outcome()).isEqualTo(Outcome.UNKNOWN);
    }
  }

  @Test
  void moreUnansweredCallsThanAConnectionHoldsAllEndAtTheirDeadlines() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echoOnlyEven);
        RpcClient client = transport.client(server.address())) {
      List<Future<RpcException>> calls = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        calls.add(start(() -> failureOf(client, request(1), SHORT)));
      }
      for (Future<RpcException> call : calls) {
        assertThat(call.get()).isNotNull();
      }
      assertThat(client.call(request(2), LONG).getDetail()).isEqualTo("2");
    }
  }

  @Test
  void aReplyAfterTheDeadlineHarmsNobody() throws Exception {
    Queue<Runnable> held = new ConcurrentLinkedQueue<>();
    RpcHandler holdFirst =
        (request, responder) -> {
          if (request.getSequence() == 1) {
            held.add(() -> echo(request, responder));
          } else {
            echo(request, responder);
          }
        };
    try (RpcServer server = transport.serve(anyPort(), holdFirst);
        RpcClient client = transport.client(server.address())) {
      for (int round = 0; round < Rounds.of(10, 40, 40); round++) {
        assertThat(failureOf(client, request(1), Duration.ofMillis(20))).isNotNull();
        Runnable late = held.poll();
        if (late != null) {
          late.run();
        }
        assertThat(client.call(request(2), LONG).getDetail()).isEqualTo("2");
      }
    }
  }

  @Test
  void aServerThatClosesEndsTheCallsInFlight() throws Exception {
    AtomicInteger seen = new AtomicInteger();
    RpcServer server = transport.serve(anyPort(), (request, responder) -> seen.incrementAndGet());
    try (RpcClient client = transport.client(server.address())) {
      List<Future<RpcException>> calls = new ArrayList<>();
      for (int i = 0; i < 5; i++) {
        calls.add(start(() -> failureOf(client, request(1), Duration.ofHours(1))));
      }
      await("the requests", () -> seen.get() == 5);
      server.close();
      for (Future<RpcException> call : calls) {
        assertThat(call.get().outcome()).isEqualTo(Outcome.UNKNOWN);
      }
    }
  }

  @Test
  void aCallToNobodyWasNotSent() throws Exception {
    InetSocketAddress gone;
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echo)) {
      gone = server.address();
    }
    try (RpcClient client = transport.client(gone)) {
      assertThat(failureOf(client, request(1), SHORT).outcome()).isEqualTo(Outcome.NOT_SENT);
      assertThat(failureOf(client, request(1), SHORT).outcome()).isEqualTo(Outcome.NOT_SENT);
      assertThat(failureOf(client, request(1), Duration.ofSeconds(30)).nobodyListens()).isTrue();
    }
  }

  @Test
  void aClientFindsARestartedServerAgain() throws Exception {
    RpcServer first = transport.serve(anyPort(), RpcContract::echo);
    try (RpcClient client = transport.client(first.address())) {
      for (int round = 0; round < 5; round++) {
        assertThat(client.call(request(round), LONG).getErrno()).isZero();
        first.close();
        RpcException failure = failureOf(client, request(round), Duration.ofSeconds(2));
        assertThat(failure).isNotNull();
        first = transport.serve(first.address(), RpcContract::echo);
        callUntilAnswered(client, request(round));
      }
    }
    first.close();
  }

  private static void callUntilAnswered(RpcClient client, Request request) throws Exception {
    for (int attempt = 0; ; attempt++) {
      try {
        client.call(request, LONG);
        return;
      } catch (RpcException e) {
        assertThat(attempt).as("attempts; the last failed with %s", e).isLessThan(20);
      }
    }
  }

  @Test
  void anInterruptEndsTheWaitAndHarmsNoOtherCall() throws Exception {
    AtomicInteger seen = new AtomicInteger();
    Queue<Runnable> held = new ConcurrentLinkedQueue<>();
    RpcHandler hold =
        (request, responder) -> {
          seen.incrementAndGet();
          held.add(() -> echo(request, responder));
        };
    try (RpcServer server = transport.serve(anyPort(), hold);
        RpcClient client = transport.client(server.address())) {
      List<Future<Reply>> calls = new ArrayList<>();
      List<Thread> interrupted = new ArrayList<>();
      Queue<Throwable> ends = new ConcurrentLinkedQueue<>();
      for (int i = 0; i < 3; i++) {
        Thread thread =
            new Thread(() -> {
              try {
                client.call(request(9), Duration.ofHours(1));
              } catch (InterruptedException | RpcException e) {
                ends.add(e);
              }
            });
        thread.start();
        interrupted.add(thread);
      }
      await("the calls to be interrupted", () -> seen.get() == 3);
      for (int i = 0; i < 3; i++) {
        long sequence = i;
        calls.add(start(() -> client.call(request(sequence), LONG)));
      }
      await("the other calls", () -> seen.get() == 6);
      for (Thread thread : interrupted) {
        thread.interrupt();
        thread.join();
      }
      assertThat(ends).hasSize(3).hasOnlyElementsOfType(InterruptedException.class);
      held.forEach(Runnable::run);
      for (int i = 0; i < 3; i++) {
        assertThat(calls.get(i).get().getDetail()).isEqualTo(Integer.toString(i));
      }
    }
  }

  /** Adds so many bytes to the payload as the request has acknowledged. */
  private static void grow(Request request, RpcResponder responder) {
    ByteString value = request.getOperation().getSetXattr().getValue();
    ByteString more = randomBytes(1, (int) request.getAcknowledged());
    responder.reply(Reply.newBuilder().setValue(value.concat(more)).build());
  }

  @Test
  void whatIsLargerThanAMessagePassesBothWays() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::grow);
        RpcClient client = transport.client(server.address())) {
      for (int bytes :
          List.of(
              RpcTransport.MAX_MESSAGE_BYTES,
              RpcTransport.MAX_MESSAGE_BYTES + 1,
              70_000,
              RpcTransport.MAX_CALL_BYTES)) {
        Request request = requestOfSize(bytes);
        ByteString value = request.getOperation().getSetXattr().getValue();
        assertThat(client.call(request, LONG).getValue()).isEqualTo(value);
        int growth = bytes - 5 - 100; // of which 5, or 4, are tag and length
        Request grows = request(1, randomBytes(2, 100)).toBuilder().setAcknowledged(growth).build();
        Reply reply = client.call(grows, LONG);
        assertThat(reply.getErrno()).isZero();
        assertThat(reply.getValue()).isEqualTo(randomBytes(2, 100).concat(randomBytes(1, growth)));
      }
    }
  }

  /** An error at once: to repeat such a call is of no use, so it must not look like a lost one. */
  @Test
  void whatIsTooLargeToSendIsRefusedAtOnce() throws Exception {
    AtomicInteger handled = new AtomicInteger();
    RpcHandler handler =
        (request, responder) -> {
          handled.incrementAndGet();
          grow(request, responder);
        };
    try (RpcServer server = transport.serve(anyPort(), handler);
        RpcClient client = transport.client(server.address())) {
      Reply tooLarge = client.call(requestOfSize(RpcTransport.MAX_CALL_BYTES + 1), LONG);
      assertThat(Errno.of(tooLarge.getErrno())).isEqualTo(Errno.E2BIG);
      assertThat(handled).hasValue(0);
      Request grows = request(1).toBuilder().setAcknowledged(RpcTransport.MAX_CALL_BYTES).build();
      Reply refused = client.call(grows, LONG);
      assertThat(Errno.of(refused.getErrno())).isEqualTo(Errno.EOVERFLOW);
      assertThat(refused.hasPiece()).isFalse();
      assertThat(client.call(request(3), LONG).getErrno()).isZero();
    }
  }

  @Test
  void largeCallsOfManyThreadsDoNotMix() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echo);
        RpcClient client = transport.client(server.address())) {
      List<Future<Boolean>> callers = new ArrayList<>();
      for (int thread = 0; thread < 30; thread++) {
        Request request = request(thread, randomBytes(thread, 60_000 + thread));
        callers.add(start(() -> client.call(request, LONG).equals(echoOf(request))));
      }
      for (Future<Boolean> caller : callers) {
        assertThat(caller.get()).isTrue();
      }
    }
  }

  /** As after a restart of the peer between two pieces. */
  @Test
  void piecesThatDoNotFitAreRefusedAndHarmNobody() throws Exception {
    AtomicInteger handled = new AtomicInteger();
    try (RpcServer server =
            transport.serve(anyPort(), (request, responder) -> handled.incrementAndGet());
        RpcClient client = transport.client(server.address())) {
      Piece.Builder later = Piece.newBuilder().setMessage(5).setTotalBytes(100).setOffset(50);
      later.setBytes(randomBytes(1, 50));
      Reply unknown = client.call(Request.newBuilder().setPiece(later).build(), LONG);
      assertThat(unknown.getPiece().getOffset()).isZero();
      Piece.Builder garbage = Piece.newBuilder().setMessage(6).setTotalBytes(50);
      garbage.setBytes(ByteString.copyFrom(new byte[50]));
      assertThat(client.call(Request.newBuilder().setPiece(garbage).build(), LONG).getErrno())
          .isEqualTo(Errno.EPROTO.code());
      Piece.Builder huge = garbage.clone().setTotalBytes(Integer.MAX_VALUE);
      assertThat(client.call(Request.newBuilder().setPiece(huge).build(), LONG).getErrno())
          .isEqualTo(Errno.E2BIG.code());
      Piece.Builder rest = Piece.newBuilder().setMessage(7).setOffset(1);
      Reply gone = client.call(Request.newBuilder().setPiece(rest).build(), LONG);
      assertThat(gone.getPiece().getBytes().isEmpty()).isTrue();
      assertThat(handled).hasValue(0);
    }
  }

  private static Request requestOfSize(int bytes) {
    int length = bytes;
    while (request(1, randomBytes(1, length)).getSerializedSize() > bytes) {
      length--;
    }
    Request request = request(1, randomBytes(1, length));
    assertThat(request.getSerializedSize()).isEqualTo(bytes);
    return request;
  }

  @Test
  void aHandlerThatThrowsIsAnErrorOfThePeer() throws Exception {
    RpcHandler throwing =
        (request, responder) -> {
          if (request.getSequence() == 1) {
            throw new IllegalStateException("this handler throws on purpose");
          }
          echo(request, responder);
          echo(request, responder);
        };
    try (RpcServer server = transport.serve(anyPort(), throwing);
        RpcClient client = transport.client(server.address())) {
      assertThat(client.call(request(1), LONG).getErrno()).isEqualTo(Errno.EIO.code());
      assertThat(client.call(request(2), LONG).getDetail()).isEqualTo("2");
      assertThat(client.call(request(3), LONG).getDetail()).isEqualTo("3");
    }
  }

  @Test
  void aPingIsAnsweredWithoutTheHandler() throws Exception {
    Request ping = Request.newBuilder().setPing(Ping.getDefaultInstance()).build();
    try (RpcServer server = transport.serve(anyPort(), (request, responder) -> {});
        RpcClient client = transport.client(server.address())) {
      assertThat(client.call(ping, LONG)).isEqualTo(Reply.getDefaultInstance());
    }
  }

  @Test
  void closingTheClientEndsItsCalls() throws Exception {
    AtomicInteger seen = new AtomicInteger();
    try (RpcServer server =
        transport.serve(anyPort(), (request, responder) -> seen.incrementAndGet())) {
      RpcClient client = transport.client(server.address());
      List<Future<RpcException>> calls = new ArrayList<>();
      for (int i = 0; i < 4; i++) {
        calls.add(start(() -> failureOf(client, request(1), Duration.ofHours(1))));
      }
      await("the requests", () -> seen.get() == 4);
      client.close();
      client.close();
      for (Future<RpcException> call : calls) {
        assertThat(call.get().outcome()).isEqualTo(Outcome.UNKNOWN);
      }
      assertThat(failureOf(client, request(1), LONG).outcome()).isEqualTo(Outcome.NOT_SENT);
    }
  }

  @Test
  void closingTheTransportEndsEverything() throws Exception {
    AtomicInteger seen = new AtomicInteger();
    RpcServer server = transport.serve(anyPort(), (request, responder) -> seen.incrementAndGet());
    RpcClient client = transport.client(server.address());
    Future<RpcException> call = start(() -> failureOf(client, request(1), Duration.ofHours(1)));
    await("the request", () -> seen.get() == 1);
    transport.close();
    assertThat(call.get().outcome()).isEqualTo(Outcome.UNKNOWN);
    server.close();
    client.close();
  }

  @Test
  void anAddressIsServedOnce() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echo)) {
      assertThat(
              catchThrowableOfType(
                  IOException.class,
                  () -> transport.serve(server.address(), RpcContract::echo).close()))
          .isNotNull();
      try (RpcClient client = transport.client(server.address())) {
        assertThat(client.call(request(1), LONG).getErrno()).isZero();
      }
    }
  }

  @Test
  void aClosedServerToleratesLateReplies() throws Exception {
    Queue<Runnable> held = new ConcurrentLinkedQueue<>();
    RpcServer server =
        transport.serve(anyPort(), (q, responder) -> held.add(() -> echo(q, responder)));
    try (RpcClient client = transport.client(server.address())) {
      Future<RpcException> call = start(() -> failureOf(client, request(1), LONG));
      await("the request", () -> !held.isEmpty());
      server.close();
      assertThat(call.get().outcome()).isEqualTo(Outcome.UNKNOWN);
      held.forEach(Runnable::run);
    }
  }

  @Test
  void clientsComeAndGo() throws Exception {
    try (RpcServer server = transport.serve(anyPort(), RpcContract::echo)) {
      for (int i = 0; i < 60; i++) {
        try (RpcClient client = transport.client(server.address())) {
          assertThat(client.call(request(i), LONG).getDetail()).isEqualTo(Integer.toString(i));
        }
      }
    }
  }
}
