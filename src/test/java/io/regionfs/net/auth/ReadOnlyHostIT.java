package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.InstanceOfAssertFactories;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A host that knows only the secret of read-only hosts. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class ReadOnlyHostIT {
  @Test
  void itReadsEverythingAndChangesNothing(@TempDir Path directory) throws Exception {
    try (ClusterFixture cluster = ClusterFixture.withSecret(1, 1)) {
      Path home = cluster.mnt(1);
      cluster
          .shell
          .run(
              "sh",
              "-c",
              "cd " + home + " && seq 100000 > large && echo one > small && ln small hard")
          .succeeded();
      Path secret = directory.resolve("readers");
      cluster.regionfs("secret", "read-only", cluster.secret(), secret).succeeded();
      Path mnt = directory.resolve("mnt");
      Shell.Result forgotten = mount(cluster, secret, directory, mnt);
      assertThat(forgotten.exit()).isEqualTo(1);
      assertThat(forgotten.err()).contains("--read-only-host");
      mount(cluster, secret, directory, mnt, "--read-only-host").succeeded();
      try {
        cluster.shell.run("diff", "-r", home, mnt).succeeded();
        for (String change :
            new String[] {
              "echo x > new",
              "echo x >> small",
              "rm small",
              "mv small other",
              "chmod 600 small",
              "mkdir d",
              "ln small another",
              "truncate -s 0 large",
              "setfattr -n user.x -v 1 small"
            }) {
          Shell.Result refused = cluster.shell.run("sh", "-c", "cd " + mnt + " && " + change);
          assertThat(refused.exit()).as(change).isNotZero();
          assertThat(refused.err()).as(change).contains("Read-only file system");
        }
        cluster.shell.run("flock", "-s", mnt.resolve("small"), "true").succeeded();
        // What the other host changes is seen at once: the service reaches the reader's cache.
        for (int i = 0; i < 20; i++) {
          Files.writeString(home.resolve("small"), "text " + i);
          assertThat(mnt.resolve("small")).hasContent("text " + i);
        }
        assertThat(cluster.status(1).get("nodes"))
            .asInstanceOf(InstanceOfAssertFactories.LIST)
            .last()
            .asInstanceOf(InstanceOfAssertFactories.MAP)
            .containsEntry("readOnly", true)
            .containsEntry("capacityBytes", 0L);
        Shell.Result quota = cluster.regionfs("quota", "set", mnt, "--files", "1");
        assertThat(quota.exit()).isEqualTo(1);
        assertThat(quota.err()).contains("read-only host");
      } finally {
        cluster.regionfs("umount", mnt).succeeded();
      }
    }
  }

  private static Shell.Result mount(
      ClusterFixture cluster, Path secret, Path directory, Path mnt, Object... more)
      throws Exception {
    Object[] words = {
      Shell.REGIONFS,
      "mount",
      "--secret-file",
      secret,
      "--meta",
      ClusterFixture.METADATA,
      "--state-dir",
      directory.resolve("state"),
      mnt,
      "--name=reader"
    };
    return cluster.exec(1, Shell.words(more, words));
  }
}
