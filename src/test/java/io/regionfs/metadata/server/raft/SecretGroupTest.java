package io.regionfs.metadata.server.raft;

import static io.regionfs.metadata.server.ReplicatedLogContract.createFile;
import static io.regionfs.metadata.server.ReplicatedLogContract.has;
import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.util.Endpoint;
import io.netty.channel.embedded.EmbeddedChannel;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replicas that exchange their log only with those that know the cluster's secret. */
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("slow")
class SecretGroupTest {
  private static ClusterSecret in(Path file) {
    try {
      return ClusterSecret.in(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void theLogReachesAReplicaOnceItHasTheRightSecret(@TempDir Path directory) throws Exception {
    Path common = Secrets.file();
    Path another = Secrets.file();
    try (MetaReplicaCluster cluster =
        MetaReplicaCluster.start(
            3,
            directory,
            "test",
            options -> options.withSecret(in(options.id() == 3 ? another : common), null))) {
      cluster.run(createFile(1));
      assertThat(cluster.leader().id()).isNotEqualTo(3);
      assertThat(has(cluster.member(3).replica(), 1)).isFalse();
      Files.copy(common, another, StandardCopyOption.REPLACE_EXISTING);
      Polling.await("replica 3 has the entry", () -> has(cluster.member(3).replica(), 1));
      cluster.run(createFile(2));
      cluster.agree();
    }
  }

  @Test
  void aReplicaWithoutTheSecretGetsNothing(@TempDir Path directory) throws Exception {
    ClusterSecret secret = Secrets.fresh();
    try (MetaReplicaCluster cluster =
        MetaReplicaCluster.start(
            3,
            directory,
            "test",
            options -> options.id() == 3 ? options : options.withSecret(secret, null))) {
      cluster.run(createFile(1));
      cluster.run(createFile(2));
      assertThat(cluster.leader().id()).isNotEqualTo(3);
      assertThat(has(cluster.member(3).replica(), 1)).isFalse();
    }
  }

  @Test
  void fewConnectionsWaitForAProof() {
    WaitingChannels waiting = new WaitingChannels();
    List<EmbeddedChannel> channels = new ArrayList<>();
    for (int i = 0; i < WaitingChannels.MOST + 2; i++) {
      channels.add(new EmbeddedChannel());
      waiting.add(channels.get(i));
    }
    assertThat(channels.stream().filter(EmbeddedChannel::isOpen))
        .containsExactlyElementsOf(channels.subList(2, channels.size()));
  }

  @Test
  void aConnectionThatProvesNothingEnds() throws Exception {
    InetSocketAddress address = MetaReplicaCluster.freeAddress();
    Endpoint endpoint = new Endpoint(address.getAddress().getHostAddress(), address.getPort());
    try (EngineServer server = EngineServer.start(endpoint, Secrets.fresh(), null);
        Socket silent = new Socket(address.getAddress(), address.getPort());
        Socket rude = new Socket(address.getAddress(), address.getPort())) {
      assertThat(server).isNotNull();
      rude.getOutputStream().write(1); // as the engine's own protocol begins
      rude.setSoTimeout(3000); // less than the server's patience
      assertThat(ended(rude)).isTrue();
      silent.setSoTimeout(20_000);
      assertThat(ended(silent)).isTrue();
    }
  }

  private static boolean ended(Socket socket) throws IOException {
    try {
      return socket.getInputStream().readAllBytes().length <= ClientProof.MESSAGE_BYTES;
    } catch (SocketException e) {
      return true; // reset
    }
  }
}
