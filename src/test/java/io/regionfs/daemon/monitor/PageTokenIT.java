package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What the HTTP ports of a node and of a replica show, and where the page's token gets to. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class PageTokenIT {
  @Test
  void onlyThePrintedUrlShowsNames() throws Exception {
    try (ClusterFixture mounts = new ClusterFixture()) {
      Path replica = mounts.directory.resolve("replica");
      try {
        String service = freeAddress();
        Shell.Result started =
            mounts.regionfs(
                "meta",
                "--listen=" + service,
                "--state-dir=" + replica,
                "--http=" + freeAddress(),
                FabricUnderTest.option());
        needsItsToken(mounts, urlIn(started), replica);
        checkMount(mounts, service);
      } finally {
        ClusterFixture.killReplica(replica);
      }
    }
  }

  private static void checkMount(ClusterFixture mounts, String service) throws Exception {
    Path mnt = mounts.newMountPoint("host");
    String metrics = freeAddress();
    String url =
        urlIn(
            mounts.mount(
                mnt,
                "--meta=" + service,
                "--http=" + freeAddress(),
                "--metrics-listen=" + metrics,
                "-o=allow_other"));
    String evicting =
        """
        cd "$0" && mkdir -m 755 open && mkdir -m 700 closed closed/patients &&
          setfattr -n user.regionfs.evict -v lru open closed/patients && echo x >closed/patients/a\
        """;
    mounts.shell.run("sh", "-c", evicting, mnt).succeeded();
    Polling.awaitPassed(() -> {
      assertThat(read(url.replace("/?", "/now.json?"))).contains("patients");
      assertThat(read("http://" + metrics + "/metrics"))
          .contains("directory=\"/open\"", "directory=\"private-")
          .doesNotContain("patients");
    });

    assertThat(urlIn(mounts.regionfs("restart", mnt))).isEqualTo(url);
    needsItsToken(mounts, url, mounts.stateOf(mnt));
    assertThat(mounts.status(mnt).toString()).doesNotContain(tokenOf(url));
    mounts.end(mnt);
  }

  private static void needsItsToken(ClusterFixture mounts, String url, Path state)
      throws Exception {
    String data = url.replace("/?", "/now.json?");
    assertThat(read(data)).contains("\"hosts\"");
    assertThatThrownBy(() -> read(data.replaceFirst("\\?.*", ""))).hasMessageContaining("403");

    Path link = state.resolve("page-url");
    String pid = Files.readString(state.resolve("lock")).strip();
    assertThat(
            mounts.shell.run("grep", "-rl", tokenOf(url), state, "/proc/" + pid + "/cmdline").out())
        .isEqualTo(link + "\n");
    assertThat(Files.getPosixFilePermissions(link))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
  }

  private static String freeAddress() throws IOException {
    return FabricUnderTest.address() + ":" + ClusterFixture.freePort();
  }

  private static String urlIn(Shell.Result started) {
    assertThat(started.succeeded().out()).contains("The page is at http://");
    return started.out().replaceFirst("(?s).*(http://\\S+).*", "$1");
  }

  private static String tokenOf(String url) {
    return url.substring(url.indexOf('=') + 1);
  }

  private static String read(String url) throws IOException {
    try (var in = URI.create(url).toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
      return new String(in.readAllBytes(), StandardCharsets.UTF_8);
    }
  }
}
