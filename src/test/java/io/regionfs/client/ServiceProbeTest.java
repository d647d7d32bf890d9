package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.meta.ClusterVersion;
import io.regionfs.model.Errno;
import io.regionfs.proto.Reply;
import io.regionfs.proto.ServiceReport;
import io.regionfs.rpc.RpcServer;
import io.regionfs.rpc.local.LocalTransport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ServiceProbeTest {
  private static final InetSocketAddress ADDRESS =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 7470);
  private static final Duration SILENCE = Duration.ofMillis(1);
  private static final Reply LEADS =
      Reply.newBuilder()
          .setService(ServiceReport.newBuilder().setClusterVersion(ClusterVersion.LATEST))
          .build();

  @Test
  void aSilentAddressIsGivenUpSoon() {
    try (LocalTransport nobody = new LocalTransport()) {
      long start = System.nanoTime();
      assertThatThrownBy(() -> ServiceProbe.awaitService(nobody, List.of(ADDRESS), SILENCE))
          .isInstanceOf(IOException.class)
          .hasMessageContainingAll("127.0.0.1:7470", "check the address");
      assertThat(Duration.ofNanos(System.nanoTime() - start)).isLessThan(Duration.ofSeconds(15));
    }
  }

  @Test
  void anElectionIsAwaited() throws Exception {
    AtomicInteger questions = new AtomicInteger();
    Reply electing = Reply.newBuilder().setErrno(Errno.EAGAIN.code()).build();
    try (LocalTransport transport = new LocalTransport();
        RpcServer service =
            transport.serve(
                ADDRESS,
                (request, responder) ->
                    responder.reply(questions.incrementAndGet() < 3 ? electing : LEADS))) {
      ServiceProbe.awaitService(transport, List.of(service.address()), SILENCE);
      assertThat(questions).hasValue(3);
    }
  }

  @Test
  void aFollowerLeadsToItsLeader() throws Exception {
    AtomicInteger questions = new AtomicInteger();
    Reply.Builder follows = Reply.newBuilder().setErrno(Errno.EAGAIN.code());
    try (LocalTransport transport = new LocalTransport();
        RpcServer follower =
            transport.serve(ADDRESS, (request, responder) -> responder.reply(follows.build()));
        RpcServer leader =
            transport.serve(
                new InetSocketAddress(ADDRESS.getAddress(), 7472),
                (request, responder) -> {
                  questions.incrementAndGet();
                  responder.reply(LEADS);
                })) {
      follows.getLeadershipBuilder().setLeader(Addresses.text(leader.address()));
      ServiceProbe.awaitService(transport, List.of(follower.address()), SILENCE);
      assertThat(questions).hasValue(1);
    }
  }
}
