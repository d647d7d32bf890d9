package io.regionfs.metadata.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.metadata.server.LocalLog;
import io.regionfs.metadata.server.MetadataOptions;
import io.regionfs.metadata.server.MetadataService;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.net.rpc.ErrorReplies;
import io.regionfs.net.rpc.RpcResponder;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.RenewReply;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class MembershipTest implements Membership.Listener {
  private static final InetSocketAddress ANY_PORT =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

  private final CompletableFuture<Void> toldOfLoss = new CompletableFuture<>();
  private final AtomicInteger renewals = new AtomicInteger();

  @Override
  public void dead(List<InodeId> inodes) {}

  @Override
  public CompletableFuture<Void> leaseLost() {
    toldOfLoss.complete(null);
    return CompletableFuture.completedFuture(null);
  }

  /** The second renewal finds the lease expired. The join after it is carried out, but fails. */
  private void handle(MetadataService service, Request request, RpcResponder responder) {
    if (request.getMembership().hasRenew() && renewals.incrementAndGet() == 2) {
      responder.reply(
          Reply.newBuilder().setRenewed(RenewReply.newBuilder().setExpired(true)).build());
    } else if (request.getMembership().hasJoin() && renewals.get() == 2) {
      service.handle(request, reply -> responder.reply(ErrorReplies.of(Errno.EIO, "by the test")));
    } else {
      service.handle(request, responder);
    }
  }

  @Test
  void aJoinWhoseOutcomeIsUnknownIsRepeated() throws Exception {
    Environment environment = SystemEnvironment.ofProcess();
    MetaReplicaState replicaState = new MetaReplicaState();
    MetadataOptions options = new MetadataOptions("test", "here", Duration.ofSeconds(10));
    try (var transport = new LocalTransport();
        var service = LocalLog.service(environment, options, replicaState);
        var server = transport.serve(ANY_PORT, (request, to) -> handle(service, request, to));
        var client = transport.client(server.address());
        var metadata =
            new MetadataClient(environment, List.of(client), MetadataClientOptions.PATIENT);
        var membership =
            Membership.join(
                metadata,
                new Membership.Identity("one", 1, ANY_PORT, ANY_PORT, false, false),
                null)) {
      membership.start(() -> new Membership.Load(0, 0, 0, "soft"), this);
      assertThat(toldOfLoss).succeedsWithin(Duration.ofSeconds(15));
      assertThat(membership.lostBeforeJoin()).isEqualTo(membership.lostLeases());
    }
  }

  @Test
  void theWatcherHearsOfAnotherListOfNodesAndOfTheEndOfTheLease() throws Exception {
    AtomicBoolean silent = new AtomicBoolean();
    Environment environment = SystemEnvironment.ofProcess();
    MetaReplicaState replicaState = new MetaReplicaState();
    MetadataOptions options = new MetadataOptions("test", "here", Duration.ofSeconds(10));
    try (var transport = new LocalTransport();
        var service = LocalLog.service(environment, options, replicaState);
        var server =
            transport.serve(
                ANY_PORT,
                (request, to) -> {
                  if (!silent.get()) {
                    service.handle(request, to);
                  }
                });
        var client = transport.client(server.address());
        var metadata =
            new MetadataClient(environment, List.of(client), MetadataClientOptions.PATIENT);
        var membership =
            Membership.join(
                metadata,
                new Membership.Identity("one", 1, ANY_PORT, ANY_PORT, false, false),
                null)) {
      CompletableFuture<Void> heard = new CompletableFuture<>();
      membership.watch(() -> heard.complete(null));
      membership.start(() -> new Membership.Load(0, 0, 0, "soft"), this);
      assertThat(heard).as("the first renewal names a list").isCompleted();

      CompletableFuture<Boolean> held = new CompletableFuture<>();
      membership.watch(() -> held.complete(membership.isLeaseHeld()));
      silent.set(true);
      assertThat(held).succeedsWithin(Duration.ofSeconds(15)).isEqualTo(false);
      silent.set(false);
    }
  }
}
