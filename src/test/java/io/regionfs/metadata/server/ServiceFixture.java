package io.regionfs.metadata.server;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import io.regionfs.base.model.FakeHeap;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Tree;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.Ping;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** A metadata service with one client and a clock that the test moves. */
abstract class ServiceFixture<L extends ReplicatedLog> {
  static final Duration LEASE = Duration.ofSeconds(10);
  private static final long CLIENT = 5;
  private static final int LONGEST_CHAIN_OF_EVENTS = 8;

  final ManualEnvironment time =
      new ManualEnvironment() {
        @Override
        protected void settle() {
          awaitEarlierEvents();
        }
      };
  final MetaReplicaState replica = new MetaReplicaState();
  final FakeHeap heap = new FakeHeap();
  final L log;
  final MetadataService service;
  private final @Nullable LocalTransport transport;
  private long sequence;

  ServiceFixture(Function<MetaReplicaState, L> newLog) {
    this(newLog, null);
  }

  /**
   * @param transport how the service calls nodes; the fixture closes it
   */
  ServiceFixture(Function<MetaReplicaState, L> newLog, @Nullable LocalTransport transport) {
    this.transport = transport;
    log = newLog.apply(replica);
    service =
        new MetadataService(
            time,
            new MetadataOptions("cluster", "here", LEASE),
            replica,
            log,
            null,
            transport,
            new CompositeMeterRegistry(),
            heap.limit);
  }

  /** As given to the constructor. */
  final LocalTransport transport() {
    return Objects.requireNonNull(transport);
  }

  @BeforeEach
  void openSession() {
    replica.apply(Tree.openSession(CLIENT));
  }

  @AfterEach
  void close() {
    service.close();
    if (transport != null) {
      transport.close();
    }
  }

  /** A request with the next number of the client. */
  Request.Builder numbered() {
    return Request.newBuilder().setSequence(++sequence);
  }

  /** Sends a request of this release. */
  List<Reply> send(Request.Builder request) {
    if (request.getMembership().hasJoin()) {
      request.getMembershipBuilder().getJoinBuilder().setRelease(ClusterVersion.LATEST);
    }
    return sendAsItIs(request.setRelease(ClusterVersion.LATEST));
  }

  List<Reply> sendAsItIs(Request.Builder request) {
    List<Reply> replies = new CopyOnWriteArrayList<>();
    service.handle(request.setClientId(CLIENT).build(), replies::add);
    awaitEarlierEvents();
    return replies;
  }

  Reply call(Request.Builder request) {
    return answer(send(request));
  }

  /**
   * Another thread may have the loop. Each ping comes after the events that the last ones added.
   */
  private void awaitEarlierEvents() {
    for (int i = 0; i < LONGEST_CHAIN_OF_EVENTS; i++) {
      ping();
    }
  }

  private void ping() {
    CompletableFuture<Reply> reply = new CompletableFuture<>();
    service.handle(
        Request.newBuilder().setPing(Ping.getDefaultInstance()).build(), reply::complete);
    var _ = reply.join();
  }

  /** The only reply to a request, which may come later. */
  static Reply answer(List<Reply> replies) {
    await(() -> !replies.isEmpty());
    assertThat(replies).hasSize(1);
    return replies.get(0);
  }

  /** The only reply to a request that succeeds. */
  static Reply done(List<Reply> replies) {
    Reply reply = answer(replies);
    assertThat(reply.getErrno()).as(reply.getDetail()).isZero();
    return reply;
  }
}
