package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Hosts that encrypt what they send to each other. */
@SuppressWarnings("try") // closing may be interrupted
@Tag("full")
class EncryptionIT {
  private static final int BYTES = 5 << 20;

  @Test
  void encryptedHostsShareFilesAndRefuseConnectionsInTheClear() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.encrypted(2, 3)) {
      byte[] content = new byte[BYTES];
      new Random(1).nextBytes(content);
      Files.write(cluster.mnt(1).resolve("file"), content);
      assertThat(cluster.mnt(2).resolve("file")).hasBinaryContent(content);
      Files.writeString(cluster.mnt(2).resolve("file"), "two");
      assertThat(cluster.mnt(1).resolve("file")).hasContent("two");
      boolean software = FabricUnderTest.clusterOptions().isEmpty();
      assertThat(JsonFields.map(cluster.status(1), "fabric").get("encrypted")).isEqualTo(software);

      Shell.Result encrypted = status(cluster, "env");
      encrypted.succeeded();
      assertThat(encrypted.out()).contains("encrypted");
      Shell.Result ofMount =
          cluster.exec(
              1,
              "env",
              "-u",
              "REGIONFS_ENCRYPT",
              "-u",
              "REGIONFS_SECRET_FILE",
              Shell.REGIONFS,
              "meta",
              "status",
              cluster.mnt(1));
      assertThat(ofMount.succeeded().out()).contains("leader", "encrypted");
      if (software) {
        Shell.Result plain = status(cluster, "env", "-u", "REGIONFS_ENCRYPT");
        assertThat(plain.exit()).isEqualTo(1);
        assertThat(plain.out()).contains("refuses this command", "give --encrypt");
      }
    }
  }

  private static Shell.Result status(ClusterFixture cluster, Object... environment)
      throws Exception {
    Object[] status = {Shell.REGIONFS, "meta", "status", "--meta", ClusterFixture.METADATA};
    return cluster.exec(1, Shell.words(status, environment));
  }
}
