package io.regionfs.simulation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.net.auth.NobodyListensException;
import io.regionfs.net.rpc.ClusterMember;
import io.regionfs.net.rpc.Payload;
import io.regionfs.net.rpc.Pings;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcHandler;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.net.rpc.links.MultiLinkTransport;
import io.regionfs.net.verbs.lanes.LaneOptions;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Calls between simulated hosts. A message is delayed, overtaken or lost. One that meets a cut is
 * lost, or arrives when the cut has healed, whether or not its sender still waits or lives.
 */
public final class Network {
  private static final Duration SLICE = Duration.ofMillis(100);
  private static final Duration FASTEST = Duration.ofNanos(20_000);
  private static final Duration HELD_FOR = Duration.ofMillis(200);
  private static final int PROMPT_REFUSALS = 20;
  private static final Duration MOST_LAG = Duration.ofMillis(400);
  private static final Duration MOST_BACK_OFF = Duration.ofMillis(300);
  private static final Duration MOST_CONGESTION = Duration.ofMillis(600);

  private long transfers;

  private static final class Server implements RpcServer {
    final SimulatedProcess process;
    final InetSocketAddress address;
    final RpcHandler handler;
    boolean closed;

    Server(SimulatedProcess process, InetSocketAddress address, RpcHandler handler) {
      this.process = process;
      this.address = address;
      this.handler = handler;
    }

    boolean isGone() {
      return closed || process.isDead();
    }

    void handle(Request request, RpcResponder responder) {
      if (request.hasPing()) {
        responder.reply(Pings.answer(request));
      } else if (!closed) {
        handler.handle(request, responder);
      }
    }

    @Override
    public InetSocketAddress address() {
      return address;
    }

    @Override
    public void close() {
      closed = true;
    }
  }

  /** A request, with the names of both hosts. */
  public record Call(String from, String to, Request request) {}

  /** Gets each call as it leaves. It may change, delay or lose the request and the reply. */
  public interface Interceptor {
    /** Must not wait. The call goes on when {@code next} is given a request. */
    void onCall(Call call, RpcResponder responder, RpcHandler next);
  }

  private record Direction(String from, String to) {}

  /** Of a switch that drops jumbo frames. */
  static final int SMALL_MTU = 1500;

  private record Link(String host, int number) {}

  /** One direction of a link, in which longer messages and packets are dropped. */
  private record Narrows(Link link, boolean isInbound, int mostBytes) {}

  private record Question(String from, String to, long inode, Enum<?> kind) {}

  /** Of the processes that start from now on. */
  LaneOptions lanes = LaneOptions.ONE;

  final Triggers triggers;
  private final Scheduler scheduler;
  private final Map<InetSocketAddress, Server> servers = new HashMap<>();
  final Map<InetSocketAddress, SimulatedListener> listeners = new HashMap<>();
  private final List<Direction> cuts = new ArrayList<>();
  private final List<Link> cutLinks = new ArrayList<>();
  private final List<Narrows> narrows = new ArrayList<>();
  private final List<Direction> refusedCalls = new ArrayList<>();
  private final List<Interceptor> interceptors = new ArrayList<>();
  private final List<String> isolated = new ArrayList<>();
  private final List<String> slowHosts = new ArrayList<>();
  private final List<String> congested = new ArrayList<>();
  private final Map<Enum<?>, Boolean> lagging = new HashMap<>();

  /** How often in a row each has been answered with EAGAIN. */
  private final Map<Question, Integer> refusals = new HashMap<>();

  /** 0: no message is lost. */
  private int losesOneIn;

  /** 0: no message is much later than the others. */
  private int delaysOneIn;

  private boolean backsOff;

  /** 0: the bytes of transfers take no time. */
  long nanosPerByte;

  /** Of each message. 0: the seed decides. */
  long fixedDelayNanos;

  /** A message that waits at a cut is lost with this chance in each {@link #HELD_FOR}. */
  private final int cutLosesOneIn;

  Network(Scheduler scheduler) {
    this.scheduler = scheduler;
    this.triggers = new Triggers(scheduler);
    this.cutLosesOneIn = scheduler.oneOf(List.of(1, 20));
  }

  /** Returns what heals it. */
  public Runnable cut(String from, String to) {
    Direction cut = new Direction(from, to);
    cuts.add(cut);
    return () -> cuts.remove(cut);
  }

  /** Cuts a host off from all others. Returns what heals it. */
  public Runnable isolate(String host) {
    isolated.add(host);
    return () -> isolated.remove(host);
  }

  /** Cuts one of a host's links, which are numbered from 0. Returns what heals it. */
  Runnable cutLink(String host, int number) {
    Link link = new Link(host, number);
    cutLinks.add(link);
    return () -> cutLinks.remove(link);
  }

  /** Has one direction of a host's link drop all that is longer. Returns what heals it. */
  Runnable narrowLink(String host, int number, boolean isInbound, int mostBytes) {
    Narrows one = new Narrows(new Link(host, number), isInbound, mostBytes);
    narrows.add(one);
    return () -> narrows.remove(one);
  }

  /** False if a narrow link drops so many bytes. */
  boolean carries(String from, String to, int link, int bytes) {
    return narrows.isEmpty()
        || from.equals(to)
        || narrows.stream()
            .noneMatch(one ->
                bytes > one.mostBytes
                    && one.link.equals(new Link(one.isInbound ? to : from, link)));
  }

  /** All hosts have the same addresses, and differ in their ports. */
  static InetAddress addressOfLink(int number) {
    return new InetSocketAddress("127.0.0." + (number + 1), 0).getAddress();
  }

  static int linkOf(InetSocketAddress address) {
    return address.getAddress().getAddress()[3] - 1;
  }

  /** As a firewall does: calls in the other direction work, with their replies. */
  Runnable refuseCalls(String from, String to) {
    Direction refused = new Direction(from, to);
    refusedCalls.add(refused);
    return () -> refusedCalls.remove(refused);
  }

  public Runnable slowDown(String host) {
    slowHosts.add(host);
    return () -> slowHosts.remove(host);
  }

  /** The same for one direction between two hosts. */
  Runnable slowDown(String from, String to) {
    return slowDown(from + ">" + to);
  }

  /**
   * Each request and reply of the host is late, and overtaken by others. Returns what ends that.
   */
  Runnable congest(String host) {
    congested.add(host);
    return () -> congested.remove(host);
  }

  /** Returns what removes it. */
  public Runnable intercept(Interceptor interceptor) {
    interceptors.add(interceptor);
    return () -> interceptors.remove(interceptor);
  }

  /** Such calls are lost, and their callers wait. Returns what ends that. */
  public Runnable drop(Predicate<Call> which) {
    return intercept((call, responder, next) -> {
      if (!which.test(call)) {
        next.handle(call.request, responder);
      }
    });
  }

  /** Such calls wait on their way. Returns what lets them arrive, and ends that. */
  public Runnable hold(Predicate<Call> which) {
    List<Runnable> held = new ArrayList<>();
    return holdIn(
        held,
        which,
        (call, responder, next) -> held.add(() -> next.handle(call.request, responder)));
  }

  /** As {@link #hold}, for the replies. One that is still on its way at the end is lost. */
  public Runnable holdReplies(Predicate<Call> which) {
    List<Runnable> held = new ArrayList<>();
    return holdIn(
        held,
        which,
        (call, responder, next) ->
            next.handle(call.request, reply -> held.add(() -> responder.reply(reply))));
  }

  private Runnable holdIn(List<Runnable> held, Predicate<Call> which, Interceptor holder) {
    Runnable removal =
        intercept((call, responder, next) -> {
          if (which.test(call)) {
            holder.onCall(call, responder, next);
          } else {
            next.handle(call.request, responder);
          }
        });
    return () -> {
      removal.run();
      held.forEach(Runnable::run);
      held.clear();
    };
  }

  /** How many one-sided batches have been posted. */
  public long transfers() {
    return transfers;
  }

  void onTransfer() {
    transfers++;
  }

  /** The list gets all such calls from now on. */
  public List<Call> record(Predicate<Call> which) {
    List<Call> calls = new ArrayList<>();
    intercept((call, responder, next) -> {
      if (which.test(call)) {
        calls.add(call);
      }
      next.handle(call.request, responder);
    });
    return calls;
  }

  void delayOneIn(int messages) {
    delaysOneIn = messages;
  }

  /** See {@link #backOffNanos}. */
  void delayRepeatedRefusals() {
    backsOff = true;
  }

  void loseOneIn(int messages) {
    losesOneIn = messages;
  }

  boolean passes(String from, String to) {
    return from.equals(to)
        || !(isolated.contains(from)
            || isolated.contains(to)
            || cuts.contains(new Direction(from, to)));
  }

  boolean passes(String from, String to, int link) {
    boolean isCut =
        cutLinks.contains(new Link(from, link)) || cutLinks.contains(new Link(to, link));
    return passes(from, to) && (from.equals(to) || !isCut);
  }

  boolean connects(String one, String other) {
    return passes(one, other) && passes(other, one);
  }

  boolean refusesCalls(String from, String to) {
    return refusedCalls.contains(new Direction(from, to));
  }

  boolean losesPacket() {
    return losesOneIn != 0 && scheduler.oneIn(losesOneIn);
  }

  long delayNanos(String from, String to) {
    if (fixedDelayNanos != 0) {
      return fixedDelayNanos;
    }
    boolean slow =
        !slowHosts.isEmpty()
            && (slowHosts.contains(from)
                || slowHosts.contains(to)
                || slowHosts.contains(from + ">" + to));
    return scheduler.someNanos(FASTEST, Duration.ofMillis(slow ? 900 : 1));
  }

  /** The message meets the faults that have begun until it arrives. */
  private void send(
      SimulatedProcess from, SimulatedProcess to, int link, long extraNanos, Runnable arrival) {
    long delay = extraNanos + delayNanos(from.host, to.host);
    if (delaysOneIn != 0 && scheduler.oneIn(delaysOneIn)) {
      delay += scheduler.someNanos(Duration.ofMillis(2), Duration.ofMillis(400));
    }
    if (congested.contains(from.host) || congested.contains(to.host)) {
      delay += scheduler.random.nextLong(MOST_CONGESTION.toNanos());
    }
    to.after(
        delay,
        () -> {
          if (!passes(from.host, to.host, link)) {
            if (!scheduler.oneIn(cutLosesOneIn)) {
              scheduler.after(HELD_FOR.toNanos(), () -> send(from, to, link, 0, arrival));
            }
          } else if (!losesPacket() && !(from.isDead() && scheduler.oneIn(2))) {
            arrival.run();
          }
        });
  }

  /**
   * Callers ask a busy home again within milliseconds, for seconds. Later refusals save that work.
   */
  private long backOffNanos(Call call, Reply answer) {
    if (!backsOff || !call.request.hasHome()) {
      return 0;
    }
    Question question =
        new Question(
            call.from, call.to, call.request.getHome().getInode(), Triggers.kindOf(call.request));
    if (answer.getErrno() != Errno.EAGAIN.code()) {
      refusals.remove(question);
      return 0;
    }
    int count = refusals.merge(question, 1, Integer::sum);
    return count < PROMPT_REFUSALS ? 0 : scheduler.random.nextLong(MOST_BACK_OFF.toNanos());
  }

  /**
   * Some kinds of requests, and those that may make a region, are often late, so that whole
   * protocols can overtake them.
   */
  private long lagNanos(Request request) {
    if (delaysOneIn == 0) {
      return 0;
    }
    if (request.getHome().getAttach().getMayBeNew() && scheduler.oneIn(2)) {
      return scheduler.random.nextLong(4 * MOST_LAG.toNanos());
    }
    boolean lags = lagging.computeIfAbsent(Triggers.kindOf(request), kind -> scheduler.oneIn(10));
    return lags && scheduler.oneIn(2) ? scheduler.random.nextLong(MOST_LAG.toNanos()) : 0;
  }

  /** The way of a request through all interceptors, the first one first, and the network. */
  private RpcHandler route(SimulatedProcess from, Server server) {
    String to = server.process.host;
    RpcHandler route =
        (request, responder) -> {
          int link = linkOf(server.address);
          if (carries(from.host, to, link, request.getSerializedSize())) {
            send(
                from,
                server.process,
                link,
                lagNanos(request),
                () -> server.handle(request, responder));
          }
        };
    for (int i = interceptors.size() - 1; i >= 0; i--) {
      Interceptor interceptor = interceptors.get(i);
      RpcHandler next = route;
      route =
          (request, responder) ->
              interceptor.onCall(new Call(from.host, to, request), responder, next);
    }
    return route;
  }

  private Reply call(
      SimulatedProcess caller,
      InetSocketAddress peer,
      Request request,
      Duration deadline,
      BooleanSupplier abandoned,
      @Nullable Payload payload)
      throws RpcException, InterruptedException {
    caller.checkAlive();
    Server server = servers.get(peer);
    if (server == null || (server.isGone() && connects(caller.host, server.process.host))) {
      caller.sleep(FASTEST);
      throw new RpcException(
          RpcException.Outcome.NOT_SENT, "refused", new NobodyListensException());
    }
    if (server.isGone() || refusesCalls(caller.host, server.process.host)) {
      caller.sleep(deadline);
      throw new RpcException(RpcException.Outcome.NOT_SENT, "not connected in time");
    }
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    scheduler.story.record(caller.host, server.process.host, request);
    Call call = new Call(caller.host, server.process.host, request);
    Enum<?> kind = Triggers.kindOf(request);
    triggers.onStep(kind, false, caller.host, server.process.host);
    Attachment attachment = new Attachment(payload);
    route(caller, server)
        .handle(
            request,
            attachment.to(answer -> {
              int bytes = answer.getSerializedSize() + attachment.sent.length;
              if (!server.isGone()
                  && carries(server.process.host, caller.host, linkOf(peer), bytes)) {
                scheduler.story.record(server.process.host, caller.host, answer);
                triggers.onStep(kind, true, caller.host, server.process.host);
                send(
                    server.process,
                    caller,
                    linkOf(peer),
                    backOffNanos(call, answer),
                    () -> reply.complete(answer));
              }
            }));
    long end = caller.nanos() + deadline.toNanos();
    while (!caller.await(reply, SLICE)) {
      boolean reset = server.isGone() && connects(caller.host, server.process.host);
      if (reset || caller.nanos() - end >= 0 || abandoned.getAsBoolean()) {
        throw new RpcException(RpcException.Outcome.UNKNOWN, "no reply");
      }
    }
    attachment.deliver();
    return reply.join();
  }

  /** The payload of one call. An interceptor that replaces the responder refuses payloads. */
  private static final class Attachment {
    private final @Nullable Payload target;
    private @Nullable Payload source;
    private byte[] sent = new byte[0];

    Attachment(@Nullable Payload target) {
      this.target = target;
    }

    RpcResponder to(RpcResponder responder) {
      return new RpcResponder() {
        @Override
        public long attachPayload(int bytes) {
          if (target == null || bytes == 0 || bytes > target.capacity()) {
            return 0;
          }
          source = new Payload(bytes);
          return source.address();
        }

        @Override
        public void reply(Reply reply) {
          if (source != null) {
            sent = new byte[source.capacity()];
            RawMemory.get(source.address(), sent, 0, sent.length);
            source.close();
            source = null;
          }
          responder.reply(reply);
        }
      };
    }

    void deliver() {
      if (target != null) {
        RawMemory.put(target.address(), sent, 0, sent.length);
      }
    }
  }

  private final class Client implements RpcClient {
    private final SimulatedProcess process;
    private final InetSocketAddress peer;
    private int hangUps;
    private boolean closed;

    Client(SimulatedProcess process, InetSocketAddress peer) {
      this.process = process;
      this.peer = peer;
    }

    @Override
    public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
        throws RpcException, InterruptedException {
      return call(request, deadline, abandoned, null);
    }

    @Override
    public Reply call(
        Request request, Duration deadline, BooleanSupplier abandoned, @Nullable Payload payload)
        throws RpcException, InterruptedException {
      if (closed) {
        throw new RpcException(RpcException.Outcome.NOT_SENT, "closed");
      }
      int before = hangUps;
      return Network.this.call(
          process,
          peer,
          request,
          deadline,
          () -> hangUps != before || abandoned.getAsBoolean(),
          payload);
    }

    @Override
    public void hangUp() {
      hangUps++;
    }

    @Override
    public void close() {
      closed = true;
      hangUp();
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // it ends with its process
  RpcServer serveOnAllLinks(
      SimulatedProcess process, InetSocketAddress address, RpcHandler handler) {
    try {
      return transportOf(process).serve(address, handler);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  RpcServer serve(SimulatedProcess process, InetSocketAddress address, RpcHandler handler) {
    Server server = new Server(process, address, handler);
    servers.put(address, server);
    return server;
  }

  RpcTransport transportOf(SimulatedProcess process) {
    RpcTransport one = transportOfLink(process);
    return lanes.links() == 1
        ? one
        : new MultiLinkTransport(
            process,
            Collections.nCopies(lanes.links(), one),
            lanes.furtherAddresses(),
            ProtoConversions::address);
  }

  private RpcTransport transportOfLink(SimulatedProcess process) {
    return new RpcTransport() {
      private @Nullable ClusterMember member;

      @Override
      public RpcClient client(InetSocketAddress peer) {
        return new Client(process, peer);
      }

      @Override
      public void joinedAs(ClusterMember self) {
        member = self;
      }

      @Override
      public @Nullable ClusterMember member() {
        return member;
      }

      @Override
      public RpcServer serve(InetSocketAddress listen, RpcHandler handler) {
        return Network.this.serve(process, listen, handler);
      }

      @Override
      public void close() {} // it ends with its process
    };
  }
}
