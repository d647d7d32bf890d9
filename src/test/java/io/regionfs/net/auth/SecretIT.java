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
import org.junit.jupiter.api.io.TempDir;

/** A cluster whose hosts know a secret, and what others get from it. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class SecretIT {
  private static final String VARIABLE = "REGIONFS_SECRET_FILE";

  @Test
  void onlyHostsThatKnowTheSecretTakePartAlsoWhileItChanges(@TempDir Path directory)
      throws Exception {
    try (ClusterFixture cluster = ClusterFixture.withSecret(2, 3)) {
      Files.writeString(cluster.mnt(1).resolve("file"), "one");
      assertThat(cluster.mnt(2).resolve("file")).hasContent("one");
      assertThat(JsonFields.map(cluster.status(1), "node").get("secret")).isEqualTo(true);
      assertThat(JsonFields.map(cluster.status(1), "node").get("openToAll")).isEqualTo(false);

      Path other = directory.resolve("other");
      cluster.regionfs("secret", "new", other).succeeded();
      isRefused(status(cluster, "env", "-u", VARIABLE), "give --secret-file");
      isRefused(status(cluster, "env", VARIABLE + "=" + other), "compare the secret files");
      isRefused(mount(cluster, other, directory), "compare the secret files");

      String old = lastLine(cluster.secret());
      String next = lastLine(other);
      Files.writeString(cluster.secret(), old + next);
      status(cluster, "env", VARIABLE + "=" + other).succeeded();
      Files.writeString(cluster.secret(), next + old);
      Files.writeString(cluster.secret(), next);
      cluster.cluster("kill", 2).succeeded();
      cluster.cluster("start", 2).succeeded();
      assertThat(cluster.mnt(2).resolve("file")).hasContent("one");
      Files.writeString(cluster.mnt(2).resolve("file"), "two");
      assertThat(cluster.mnt(1).resolve("file")).hasContent("two");
      Files.writeString(other, old);
      isRefused(status(cluster, "env", VARIABLE + "=" + other), "compare the secret files");
    }
  }

  private static Shell.Result status(ClusterFixture cluster, Object... environment)
      throws IOException, InterruptedException {
    Object[] status = {Shell.REGIONFS, "meta", "status", "--meta", ClusterFixture.METADATA};
    return cluster.exec(1, Shell.words(status, environment));
  }

  private static Shell.Result mount(ClusterFixture cluster, Path secret, Path directory)
      throws IOException, InterruptedException {
    return cluster.exec(
        1,
        Shell.REGIONFS,
        "mount",
        "--secret-file",
        secret,
        "--meta",
        ClusterFixture.METADATA,
        "--state-dir",
        directory.resolve("state"),
        directory.resolve("mnt"));
  }

  private static void isRefused(Shell.Result result, String why) {
    assertThat(result.exit()).isEqualTo(1);
    assertThat(result.out() + result.err()).contains(why);
  }

  private static String lastLine(Path file) throws IOException {
    return Files.readAllLines(file).get(1) + "\n";
  }
}
