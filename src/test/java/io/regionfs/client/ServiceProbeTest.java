package io.regionfs.client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.ClusterVersion;
import io.regionfs.net.rpc.RpcServer;
import io.regionfs.net.rpc.local.LocalTransport;
import io.regionfs.proto.Reply;
import io.regionfs.proto.ServiceReport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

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

  @ParameterizedTest
  @CsvSource({
    "0, the metadata service runs RegionFS 0.9.0 or older",
    "9, the cluster still works as 0.9.0",
    "99, the cluster works as 0.99.0"
  })
  void aClusterThatIsTooFarAwayIsRefused(int version, String reason) throws Exception {
    Reply.Builder leads = Reply.newBuilder();
    leads.getServiceBuilder().setClusterVersion(version);
    try (LocalTransport transport = new LocalTransport();
        RpcServer service =
            transport.serve(ADDRESS, (request, responder) -> responder.reply(leads.build()))) {
      assertThatThrownBy(
              () -> ServiceProbe.awaitService(transport, List.of(service.address()), SILENCE))
          .hasMessageContainingAll(reason, ClusterVersion.name(ClusterVersion.LATEST));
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
