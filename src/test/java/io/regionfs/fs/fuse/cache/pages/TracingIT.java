package io.regionfs.fs.fuse.cache.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/** What only an old kernel with Yama and /proc/PID/syscall shows. */
@EnabledIfSystemProperty(
    named = "regionfs.qemu",
    matches = "true",
    disabledReason = "scripts/test --old-kernel --qemu runs it")
@SuppressWarnings("try") // closing may be interrupted
class TracingIT {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/tracing.py");

  @Test
  void aNodeThatMayTraceDoesNotBlockExecve() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path mount = mounts.newMountPoint("a");
      mounts.mount(mount).succeeded();
      mounts.shell.run("python3", PROGRAM, "exec_with_an_ended_file", mount).succeeded();
      mounts.end(mount);
    }
  }

  @Test
  void aUsersNodeKnowsOfYamaAndNeedsNoTracing() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.asUser(2, "")) {
      assertThat(JsonFields.map(cluster.status(1), "node").get("missingFeatures"))
          .asString()
          .contains("ptrace_scope", "expire-only");
      cluster
          .exec(1, "python3", PROGRAM, "racing_renames", cluster.mnt(1), cluster.mnt(2))
          .succeeded();
      cluster.exec(1, "python3", PROGRAM, "exec_with_an_ended_file", cluster.mnt(1)).succeeded();
    }
  }
}
