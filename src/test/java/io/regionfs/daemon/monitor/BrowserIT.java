package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.LibC;
import java.io.File;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The page in headless Chromium, if there is one. */
@Tag("full")
class BrowserIT {
  @TempDir private Path directory = Path.of("");

  private static Path chromium() {
    List<Path> found =
        Pattern.compile(File.pathSeparator)
            .splitAsStream(String.valueOf(System.getenv("PATH")))
            .flatMap(place -> Stream.of("chromium", "google-chrome").map(Path.of(place)::resolve))
            .filter(Files::isExecutable)
            .toList();
    assumeTrue(!found.isEmpty(), "no browser: apt-get install chromium");
    return found.get(0);
  }

  /** The page as the browser has it after a few seconds, as HTML. */
  private String look(String url) throws Exception {
    List<String> command = new ArrayList<>();
    command.add(chromium().toString());
    command.addAll(
        List.of(
            "--headless",
            "--disable-gpu",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
            "--user-data-dir=" + directory.resolve("profile"),
            "--virtual-time-budget=4000",
            "--dump-dom"));
    if (LibC.INSTANCE.getuid() == 0) {
      command.add("--no-sandbox"); // as root, it does not start otherwise
    }
    command.add(url);
    Path out = directory.resolve("page.html");
    Process browser =
        new ProcessBuilder(command)
            .redirectOutput(out.toFile())
            .redirectError(directory.resolve("log").toFile())
            .start();
    boolean ended = browser.waitFor(100, TimeUnit.SECONDS);
    browser.destroyForcibly();
    assertThat(ended).as("the browser has ended").isTrue();
    return Files.readString(out, StandardCharsets.UTF_8);
  }

  @Test
  void fileNamesAreTextAndChartsAreDrawn() throws Exception {
    InetSocketAddress any = new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
    PageToken token = PageToken.random();
    try (WebPage page = WebPage.open(any, new CannedData(), "host-1", token)) {
      String html = look(token.url(page.address()));
      assertThat(html)
          .contains("<title>RegionFS</title>", "1 of 2 hosts up", "✕ down", "is &lt;b&gt;down&lt;")
          .contains("<bdi>/a \"b\" 'c'\\n&lt;img src=x onerror=document.title='broken'&gt;</bdi>")
          .contains("<canvas", "1 problem:", "6 files", "3 replicas", "class=\"copies named\"")
          .contains(
              "<code>--state-dir</code>",
              "<code>regionfs find --away</code>",
              "<code>regionfs host forget 'a b'</code>")
          .contains("Reads/s", "Read throughput", ">75%<", "host-2; cached at host-1")
          .contains(
              ">90%<", ">3 MiB<", "class=\"cached named\"", "256 MiB free", "✕ failing", ">5 min<")
          .contains(">768 MiB of 1 GiB,<", "receives 6 MiB/s", ">queue<")
          .doesNotContain("/seat")
          .contains(">from memory<", ">from disks<", ">from origins<")
          .contains(
              ">41 +2<",
              ">exclusive fcntl, bytes 8-end<",
              ">7 s<",
              ">shared flock<",
              ">word at 16 ≥ 9<")
          .contains("2 more are not shown. No answer about locks from &lt;u&gt;")
          .doesNotContain("Read/s", "<img", "<i>", "<u>", "does not answer: what you see", ">33%<");
      assertThat(html)
          .containsSubsequence(">Caches<", ">Persisted directories<", ">Hosts and their");
    }
  }
}
