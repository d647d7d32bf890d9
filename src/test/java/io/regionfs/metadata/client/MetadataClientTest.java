package io.regionfs.metadata.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.NewInode;
import io.regionfs.metadata.server.LocalLog;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcException.Outcome;
import io.regionfs.proto.Command;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Seeds;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The client against a service that is reached badly. */
class MetadataClientTest {
  private static final MetadataOptions OPTIONS =
      new MetadataOptions("cluster", "here", Duration.ofMinutes(10));

  private final MetaReplicaState replicaState = new MetaReplicaState();
  private final MetadataService service =
      LocalLog.service(SystemEnvironment.ofProcess(), OPTIONS, replicaState);

  @AfterEach
  void close() {
    service.close();
  }

  /** Calls straight into the service; the test says what gets lost. */
  private class Line implements RpcClient {
    @Override
    public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
        throws RpcException, InterruptedException {
      CompletableFuture<Reply> answer = new CompletableFuture<>();
      service.handle(request, answer::complete);
      try {
        return answer.get(deadline.toMillis(), TimeUnit.MILLISECONDS);
      } catch (ExecutionException | TimeoutException e) {
        throw new RpcException(Outcome.UNKNOWN, "no answer", e);
      }
    }

    @Override
    public void close() {}
  }

  /** Loses requests and replies, and lets old requests come again. */
  private final class LossyLine extends Line {
    private final Random random;
    private final ConcurrentLinkedQueue<Request> old = new ConcurrentLinkedQueue<>();

    LossyLine(long seed) {
      random = new Random(seed);
    }

    @Override
    public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
        throws RpcException, InterruptedException {
      int fate = random.nextInt(10);
      if (fate == 0) {
        throw new RpcException(Outcome.NOT_SENT, "not sent");
      }
      if (fate == 1) {
        old.add(request);
        throw new RpcException(Outcome.UNKNOWN, "still under way");
      }
      Reply reply = super.call(request, deadline, abandoned);
      if (fate == 2) {
        throw new RpcException(Outcome.UNKNOWN, "reply lost");
      }
      Request late = random.nextInt(5) == 0 ? old.poll() : null;
      if (late != null) {
        service.handle(late, ignored -> {});
      }
      return reply;
    }
  }

  private static NewInode file(String name) {
    return new NewInode(InodeId.ROOT, Name.of(name), FileType.FILE, 0644, new Caller(0, 0, 0));
  }

  @Test
  void commandsCountOnceOverALossyLine() throws Exception {
    long seed = Seeds.choose();
    ConcurrentLinkedQueue<Throwable> failures = new ConcurrentLinkedQueue<>();
    try (LossyLine line = new LossyLine(seed);
        MetadataClient client =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT)) {
      List<Thread> threads = new ArrayList<>();
      for (int t = 0; t < 8; t++) {
        String prefix = "t" + t + "-";
        Thread thread = new Thread(() -> createRenameRemove(client, prefix), prefix);
        thread.setUncaughtExceptionHandler((who, failure) -> failures.add(failure));
        threads.add(thread);
        thread.start();
      }
      for (Thread thread : threads) {
        thread.join();
      }
      assertThat(failures).isEmpty();
      assertThat(client.list(InodeId.ROOT, 0).entries()).hasSize(8 * 10);
    }
  }

  /** Each step would fail if it, or an older one, were applied a second time. */
  private static void createRenameRemove(MetadataClient client, String prefix) {
    for (int i = 0; i < 20; i++) {
      InodeId made = client.create(file(prefix + i)).inode();
      assertThat(client.link(made, InodeId.ROOT, Name.of(prefix + "x")).links()).isEqualTo(2);
      client.unlink(InodeId.ROOT, Name.of(prefix + i));
      client.rename(InodeId.ROOT, Name.of(prefix + "x"), InodeId.ROOT, Name.of(prefix + i), 1);
      if (i % 2 == 0) {
        client.unlink(InodeId.ROOT, Name.of(prefix + i));
      }
    }
  }

  @Test
  void aReplicaThatDoesNotAnswerIsPassedOver() {
    try (Line line = new Line();
        RpcClient dead = new DeadLine();
        MetadataClient client =
            new MetadataClient(
                SystemEnvironment.ofProcess(),
                List.of(dead, dead, line),
                MetadataClientOptions.PATIENT)) {
      assertThat(client.attributes(InodeId.ROOT).links()).isEqualTo(2);
    }
  }

  private static final class DeadLine implements RpcClient {
    @Override
    public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
        throws RpcException {
      throw new RpcException(Outcome.NOT_SENT, "dead");
    }

    @Override
    public void close() {}
  }

  /** Whoever waits for a host asks whether it lives. That host may be waiting for the service. */
  @Test
  void aNodeThatShutsDownStopsTrustingItsLastListOfNodes() {
    AtomicBoolean cut = new AtomicBoolean();
    RpcClient line =
        new Line() {
          @Override
          public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
              throws RpcException, InterruptedException {
            if (cut.get()) {
              throw new RpcException(Outcome.NOT_SENT, "cut");
            }
            return super.call(request, deadline, abandoned);
          }
        };
    try (MetadataClient client =
        new MetadataClient(
            SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT)) {
      assertThat(client.recentNodes()).isEmpty();
      cut.set(true);
      client.distrustRecentNodes();
      assertThat(client.recentNodes()).isEmpty();
      client.giveUpAfter(Duration.ZERO);
      assertThatThrownBy(client::recentNodes).hasMessageContaining("ETIMEDOUT");
    }
  }

  @Test
  void aClosedClientDoesNotWait() {
    try (RpcClient dead = new DeadLine()) {
      MetadataClient client =
          new MetadataClient(
              SystemEnvironment.ofProcess(), List.of(dead), MetadataClientOptions.PATIENT);
      client.close();
      assertThatThrownBy(() -> client.attributes(InodeId.ROOT))
          .isInstanceOfSatisfying(
              FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOTCONN));
    }
  }

  @Test
  void aNodeThatEndsGivesUpOnAServiceThatIsSilent() {
    try (Line line = new Line();
        RpcClient dead = new DeadLine();
        MetadataClient client =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(dead), MetadataClientOptions.PATIENT);
        MetadataClient other =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT)) {
      client.giveUpAfter(Duration.ZERO);
      for (int call = 0; call < 2; call++) {
        assertThatThrownBy(() -> client.attributes(InodeId.ROOT))
            .isInstanceOfSatisfying(
                FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ETIMEDOUT));
      }
      other.giveUpAfter(Duration.ZERO);
      assertThat(other.attributes(InodeId.ROOT).links()).isEqualTo(2);
    }
  }

  @Test
  void openingNeedsAMembership() {
    try (Line line = new Line();
        MetadataClient client =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT)) {
      assertThatThrownBy(() -> client.open(InodeId.ROOT, false))
          .isInstanceOfSatisfying(
              FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOTCONN));
    }
  }

  /** Each call would otherwise wait for all before it to fail at opening the session. */
  @Test
  void theWaitForAnotherThreadsSessionCountsAsWaitingForTheService() {
    ManualEnvironment time = new ManualEnvironment();
    Duration patience = Duration.ofSeconds(10);
    Semaphore attempts = new Semaphore(0);
    RpcClient silent =
        new Line() {
          @Override
          public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
              throws RpcException, InterruptedException {
            attempts.acquire();
            throw new RpcException(Outcome.UNKNOWN, "no answer");
          }
        };
    var options = new MetadataClientOptions(Duration.ofHours(1), patience);
    try (MetadataClient client = new MetadataClient(time, List.of(silent), options)) {
      List<FutureTask<?>> calls = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        FutureTask<?> call = new FutureTask<>(() -> client.create(file("f")));
        calls.add(call);
        Thread caller = DaemonThreads.start(call, "caller");
        Polling.await("it waits", () -> caller.getState().name().endsWith("WAITING"));
      }
      time.pass(patience);
      attempts.release();
      for (FutureTask<?> call : calls) {
        assertThatThrownBy(() -> call.get(1, TimeUnit.MINUTES)).hasMessageContaining("ETIMEDOUT");
      }
    }
  }

  @Test
  void filesAreOpenedAgainThoughTheAnswerToTheJoinWasLost() throws Exception {
    AtomicBoolean expires = new AtomicBoolean();
    AtomicBoolean losesJoin = new AtomicBoolean();
    RpcClient line =
        new Line() {
          @Override
          public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
              throws RpcException, InterruptedException {
            Reply.Builder reply = super.call(request, deadline, abandoned).toBuilder();
            if (reply.hasRenewed() && expires.getAndSet(false)) {
              reply.getRenewedBuilder().setExpired(true);
            }
            if (reply.hasJoined() && losesJoin.getAndSet(false)) {
              reply.clear().setErrno(Errno.ETIMEDOUT.code());
            }
            return reply.build();
          }
        };
    ManualEnvironment hurried =
        new ManualEnvironment() {
          @Override
          public void sleep(Duration time) throws InterruptedException {
            super.sleep(Duration.ofMillis(1));
          }
        };
    CompletableFuture<Void> told = new CompletableFuture<>();
    Membership.Listener listener =
        new Membership.Listener() {
          @Override
          public void dead(List<InodeId> inodes) {}

          @Override
          public CompletableFuture<Void> leaseLost() {
            told.complete(null);
            return CompletableFuture.completedFuture(null);
          }
        };
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
    try (MetadataClient client =
            new MetadataClient(hurried, List.of(line), MetadataClientOptions.PATIENT);
        Membership member =
            Membership.join(
                client, new Membership.Identity("a", 1, address, address, false, false), null)) {
      member.start(() -> new Membership.Load(0, 0, 0, "soft"), listener);
      losesJoin.set(true);
      expires.set(true);
      told.get(1, TimeUnit.MINUTES);
      assertThat(member.lostLeases()).isEqualTo(1).isEqualTo(member.lostBeforeJoin());
    }
  }

  /** A line that can be cut. */
  private final class Cut extends Line {
    private volatile boolean cut;

    @Override
    public Reply call(Request request, Duration deadline, BooleanSupplier abandoned)
        throws RpcException, InterruptedException {
      if (cut) {
        throw new RpcException(Outcome.NOT_SENT, "cut");
      }
      return super.call(request, deadline, abandoned);
    }
  }

  @Test
  void aNodeComesBackThoughAnotherHasTakenItsName() {
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
    try (Line line = new Line();
        MetadataClient first =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT);
        MetadataClient second =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT);
        Membership one =
            Membership.join(
                first, new Membership.Identity("a", 1, address, address, false, false), null)) {
      ExpireNode.Builder silent = ExpireNode.newBuilder().setNode(one.node().value());
      replicaState.apply(
          Command.newBuilder().setOperation(Operation.newBuilder().setExpireNode(silent)).build());
      try (Membership two =
          Membership.join(
              second, new Membership.Identity("a", 2, address, address, false, false), null)) {
        one.joinAgain();
        assertThat(second.node(one.node()).name()).isEqualTo("a-1");
        assertThat(second.node(two.node()).name()).isEqualTo("a");
        assertThat(second.nodes()).allMatch(ClusterNode::alive);
      }
    }
  }

  @Test
  void nodesAreFoundWithoutTheServiceAndRightAfterTheyJoined() {
    InetSocketAddress address = new InetSocketAddress(InetAddress.getLoopbackAddress(), 1);
    try (Cut line = new Cut();
        MetadataClient first =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT);
        MetadataClient second =
            new MetadataClient(
                SystemEnvironment.ofProcess(), List.of(line), MetadataClientOptions.PATIENT);
        Membership one =
            Membership.join(
                first, new Membership.Identity("one", 1, address, address, false, false), null)) {
      assertThat(first.node(one.node()).name()).isEqualTo("one");
      try (Membership two =
          Membership.join(
              second, new Membership.Identity("two", 2, address, address, false, false), null)) {
        assertThat(first.node(two.node()).name()).isEqualTo("two");
        line.cut = true;
        first.nodesVersion(99);
        assertThat(first.node(two.node()).name()).isEqualTo("two");
        line.cut = false;
      }
      assertThat(first.nodes()).extracting(ClusterNode::alive).containsExactly(true, false);
    }
  }
}
