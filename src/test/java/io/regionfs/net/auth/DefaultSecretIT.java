package io.regionfs.net.auth;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Mounts whose options name no secret. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings("try") // the fixture may be interrupted
class DefaultSecretIT {
  @Test
  void aPlainMountAdmitsOnlyThoseWhoHaveItsDefaultFile() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path first = mounts.newMountPoint("first");
      Path second = mounts.newMountPoint("second");
      mounts.mount(first).succeeded();
      Files.writeString(first.resolve("notes"), "mine");
      String service = mounts.metadataOf(first);

      Object[] elsewhere = {
        "env", "REGIONFS_CONFIG_DIR=" + mounts.directory.resolve("other"), Shell.REGIONFS
      };
      Shell.Result refused =
          mounts.shell.run(Shell.words(mounts.mountCommand(second, service), elsewhere));
      assertThat(refused.exit()).isEqualTo(1);
      assertThat(refused.err()).contains("demands the cluster's secret", "scp -p");
      assertThat(mounts.directory.resolve("other")).doesNotExist();

      mounts.mount(second, service).succeeded();
      assertThat(second.resolve("notes")).hasContent("mine");
      assertThat(trouble(mounts, second)).isEmpty();
      assertThat(mounts.regionfs("meta", "status", service).succeeded().out())
          .doesNotContain("OPEN");
      mounts.end(second);
      mounts.end(first);
    }
  }

  /** The state of --no-secret is that of 0.9.0. */
  @Test
  @Tag("full")
  void aMountThatIsAloneGetsASecretAtItsStartButNotAtARestart() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path mnt = mounts.newMountPoint("alone");
      assertThat(mounts.mount(mnt, "--no-secret").succeeded().err()).contains("anyone who reaches");
      Files.writeString(mnt.resolve("notes"), "mine");
      mounts.regionfs("restart", mnt).succeeded();
      assertThat(hasSecret(mounts, mnt)).isFalse();
      assertThat(trouble(mounts, mnt)).isEmpty();
      assertThat(mounts.secret()).doesNotExist();

      for (int start = 0; start < 2; start++) {
        mounts.regionfs("umount", mnt).succeeded();
        Files.deleteIfExists(mounts.secret()); // the second start has lost it
        mounts.mount(mnt).succeeded();
        assertThat(hasSecret(mounts, mnt)).isTrue();
        assertThat(mnt.resolve("notes")).hasContent("mine");
      }
      mounts.end(mnt);
    }
  }

  @Test
  @Tag("full")
  void hostsOfAClusterWithoutASecretStayTogetherUntilTheyGetOne() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path first = mounts.newMountPoint("first");
      Path second = mounts.newMountPoint("second");
      mounts.mount(first, "--no-secret").succeeded();
      String service = mounts.metadataOf(first);
      String listen = service.replace("--meta", "--listen");
      mounts.mount(second, service, "--no-secret").succeeded();
      Files.writeString(second.resolve("notes"), "ours");
      unmount(mounts, second, first);

      mounts.regionfs("secret", "new").succeeded();
      mounts.mount(first, listen).succeeded();
      mounts.mount(second, service).succeeded();
      mounts.regionfs("restart", second).succeeded();
      assertThat(first.resolve("notes")).hasContent("ours");
      assertThat(trouble(mounts, first)).contains("has no secret", "--secret-file");
      assertThat(trouble(mounts, second)).contains("has no secret");
      assertThat(mounts.regionfs("meta", "status", service).succeeded().out()).contains("OPEN");
      unmount(mounts, second, first);

      mounts.mount(first, listen, "--secret-file", mounts.secret()).succeeded();
      mounts.mount(second, service).succeeded();
      assertThat(first.resolve("notes")).hasContent("ours");
      assertThat(hasSecret(mounts, second)).isTrue();
      assertThat(trouble(mounts, second)).isEmpty();
      unmount(mounts, second, first);

      Files.delete(mounts.secret());
      Shell.Result lost = mounts.mount(first, listen);
      assertThat(lost.exit()).isEqualTo(1);
      assertThat(lost.err()).contains(mounts.secret() + " is missing: copy it");
      mounts.discardKept(second).succeeded();
      mounts.discardKept(first).succeeded();
    }
  }

  private static void unmount(ClusterFixture mounts, Path... mountPoints)
      throws IOException, InterruptedException {
    for (Path mountPoint : mountPoints) {
      mounts.regionfs("umount", mountPoint).succeeded();
    }
  }

  private static boolean hasSecret(ClusterFixture mounts, Path mountPoint) {
    return Boolean.TRUE.equals(JsonFields.map(mounts.status(mountPoint), "node").get("secret"));
  }

  private static String trouble(ClusterFixture mounts, Path mountPoint) {
    return String.valueOf(JsonFields.map(mounts.status(mountPoint), "node").get("trouble"));
  }
}
