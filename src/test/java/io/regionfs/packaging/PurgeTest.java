package io.regionfs.packaging;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The package's postrm, in a made-up system. */
class PurgeTest {
  private static final String LOG = "var/lib/regionfs/meta-1/log";
  private static final String SECRET = "etc/regionfs/secret";

  @TempDir private Path root = Path.of("");

  private void write(String file, String text) throws IOException {
    Files.createDirectories(root.resolve(file).getParent());
    Files.writeString(root.resolve(file), text);
  }

  private String purge() throws Exception {
    Path script = Shell.TOP.resolve("scripts/package.d/debian/postrm");
    return new Shell(Map.of("DPKG_ROOT", root.toString()))
        .run("sh", script, "purge")
        .succeeded()
        .err();
  }

  @BeforeEach
  void install() throws IOException {
    write("proc/self/mounts", "");
    write("proc/self/mountinfo", "");
    write(SECRET, "secret");
    write(LOG, "names");
    write("var/lib/regionfs/meta-1/lock", "77\n");
  }

  @Test
  void theStateOfARunningReplicaStays() throws Exception {
    write("proc/77/cmdline", "java\0io.regionfs.cli.Main\0meta\0");
    assertThat(purge()).contains("still running");
    assertThat(root.resolve(LOG)).exists();
    assertThat(root.resolve(SECRET)).exists();
  }

  @Test
  void theStateOfAReplicaThatTheRemovalStoppedStays() throws Exception {
    write("run/regionfs/replica-was-running", "");
    assertThat(purge()).contains("ran until");
    assertThat(root.resolve(LOG)).exists();
  }

  @Test
  void theStateOfAnEndedReplicaGoes() throws Exception {
    write("proc/77/cmdline", "another program with its number\0");
    assertThat(purge()).isEmpty();
    assertThat(root.resolve(LOG)).doesNotExist();
    assertThat(root.resolve(SECRET)).doesNotExist();
  }
}
