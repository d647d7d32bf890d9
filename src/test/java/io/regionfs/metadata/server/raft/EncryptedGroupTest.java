package io.regionfs.metadata.server.raft;

import static io.regionfs.metadata.server.ReplicatedLogContract.createFile;
import static io.regionfs.metadata.server.ReplicatedLogContract.has;
import static org.assertj.core.api.Assertions.assertThat;

import com.alipay.sofa.jraft.util.Endpoint;
import io.regionfs.net.auth.ClientProof;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Secrets;
import io.regionfs.net.auth.tls.Encryption;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replicas that encrypt their log on its way to each other. */
@Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("slow")
class EncryptedGroupTest {
  private final ClusterSecret secret = Secrets.fresh();

  private Encryption encryption() {
    try {
      return Encryption.with(secret);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void theLogReachesAllThatEncrypt(@TempDir Path directory) throws Exception {
    try (MetaReplicaCluster cluster =
        MetaReplicaCluster.start(
            3, directory, "test", options -> options.withSecret(secret, encryption()))) {
      cluster.run(createFile(1));
      cluster.run(createFile(2));
      cluster.agree();
      assertThat(has(cluster.member(3).replica(), 2)).isTrue();
    }
  }

  @Test
  void aReplicaThatDoesNotEncryptGetsNothing(@TempDir Path directory) throws Exception {
    try (MetaReplicaCluster cluster =
        MetaReplicaCluster.start(
            3,
            directory,
            "test",
            options -> options.withSecret(secret, options.id() == 3 ? null : encryption()))) {
      cluster.run(createFile(1));
      cluster.run(createFile(2));
      assertThat(cluster.leader().id()).isNotEqualTo(3);
      assertThat(has(cluster.member(3).replica(), 1)).isFalse();
    }
  }

  @Test
  void bothEndsAreToldInTheClearThatOnlyOneEncrypts() throws Exception {
    assertThat(answer(encryption(), ClientProof.hello())).contains("give --encrypt");
    assertThat(answer(null, new byte[] {Encryption.FIRST_BYTE, 3, 1}))
        .contains("start it with --encrypt");
  }

  private String answer(@Nullable Encryption servers, byte[] firstBytes) throws IOException {
    InetSocketAddress address = MetaReplicaCluster.freeAddress();
    Endpoint endpoint = new Endpoint(address.getAddress().getHostAddress(), address.getPort());
    try (EngineServer server = EngineServer.start(endpoint, secret, servers);
        Socket client = new Socket(address.getAddress(), address.getPort())) {
      assertThat(server).isNotNull();
      client.setSoTimeout(3000); // less than the server's patience
      client.getOutputStream().write(firstBytes);
      return ClientProof.refusal(client.getInputStream().readNBytes(ClientProof.MESSAGE_BYTES));
    }
  }
}
