package io.regionfs.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;

/** The commands that a new user tries first work as they are printed. */
@SuppressWarnings("try") // an interrupt while the mounts are removed ends the test
class FirstStepsIT {
  @Test
  void theReadmeStartsAClusterOverSsh() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      for (ManualScript script : ManualScript.of("README.md")) {
        // The hosts share this machine.
        script
            .replacing("[01-08]", "[01-02]")
            .replacing("50%", "1%")
            .run(lines -> hosts.on("login", lines));
      }
      assertThat(hosts.traces()).isEmpty();
    }
  }

  @Test
  void sharingMemoryMountsOnOneMachine() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path mount = mounts.directory.resolve("regions");
      // The state stays in the test's directory, and the node does not poll.
      String prelude =
          """
          regionfs() {
            if [ "$1" = mount ]; then set -- "$@" --state-dir '%s' -o transport=threads; fi
            '%s' "$@"
          }\
          """
              .formatted(mounts.stateOf(mount), Shell.REGIONFS);
      ManualScript.of("docs/sharing-memory.md")
          .get(0)
          .replacing("/mnt/regions", mount.toString())
          .run(mounts.shell, mounts.directory, prelude);
    }
  }
}
