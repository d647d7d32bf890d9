package io.regionfs.testing;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** How scripts/bench.d/publish.py writes figures into copies of the real pages. */
@SuppressWarnings("NullAway.Init") // JUnit sets the directory
class PublishTest {
  private static final String PAGE = "docs/performance.md";
  private static final String README = "README.md";
  private static final String PICTURE = "docs/training.svg";
  private static final String STORE = "scripts/bench.d/published.json";
  private static final List<String> WRITTEN =
      List.of(PAGE, README, PICTURE, STORE, "docs/contributing/benchmarks.md");
  private static final String BROADCAST =
      """
      "scaling_broadcast": {"publish_1_s": 5, "publish_8_s": 6, "gloo_1_s": 7, "gloo_8_s": 80}
      """;

  @TempDir Path top;
  private String release;

  private record Verdict(int exit, String out) {}

  /** With the release of the stored figures: only .ci/full demands that it is the current one. */
  @BeforeEach
  void copyPages() throws Exception {
    for (String name : WRITTEN) {
      Files.createDirectories(top.resolve(name).getParent());
      Files.copy(Path.of(name), top.resolve(name));
    }
    var stored = Pattern.compile("\"release\": \"(.*?)\"").matcher(read(STORE));
    assertThat(stored.find()).isTrue();
    release = stored.group(1);
    setRelease(release);
  }

  @Test
  void thePagesShowTheStoredFigures() throws Exception {
    assertThat(publish().exit()).isZero();

    assertNothingChanged();
    assertThat(read(PAGE)).contains("All figures are for RegionFS " + release);
    DocumentBuilderFactory.newInstance().newDocumentBuilder().parse(top.resolve(PICTURE).toFile());
  }

  @Test
  void aRunReplacesOnlyTheFiguresOfItsCommand() throws Exception {
    assertThat(publish(figures(release, "scaling", "c1", BROADCAST)).exit()).isZero();

    assertThat(read(README)).contains("| 6 s | gloo's broadcast: 80 s | the link: 8.59 s |");
    assertThat(read(PAGE)).contains("| 1 | 1 Gbit/s | 5 | 7 |", "| 8 | 1 Gbit/s | 6 | 80 |");
    assertThat(read(PAGE)).as("the other machine").contains("a machine");
    String before = Files.readString(Path.of(PAGE));
    assertThat(read(PAGE)).endsWith(before.substring(before.indexOf("## Checkpoints")));
  }

  @Test
  void aJobIsComparedWithTheFastestBaselineThatGetsItRight() throws Exception {
    String others =
        Stream.of("directory queue rendezvous counter races publish steps records".split(" "))
            .map("\"jobs_two_%s\": {\"regionfs\": 1, \"glusterfs\": 2, \"moosefs\": 3},"::formatted)
            .collect(Collectors.joining());
    String wrong =
        """
        "jobs_two_log": {"regionfs": 1, "glusterfs": null, "moosefs": 4, "moosefs_uncached": 1},
        "jobs_two_checkpoint": {"regionfs": 1, "moosefs": null, "moosefs_uncached": 5}
        """;
    Path jobs = figures(release, "jobs --clusters two", "c1", others + wrong);
    assertThat(publish(jobs).exit()).isZero();

    assertThat(read(PAGE))
        .contains("| work queue by `rename` | 1 | 2 (GlusterFS) |")
        .contains("| appends to one log | 1 | 4 (MooseFS) |")
        .contains("| checkpoint of 64 MiB | 1 | 5 (MooseFS) |")
        .contains("it has 2.3× the speed of the baseline on two hosts");
    assertThat(read(README)).contains("| 10 s | GlusterFS or MooseFS: 25 s |");
  }

  @Test
  void aFileOfAnotherReleaseIsRefused() throws Exception {
    assertRefused(
        publish(figures("0.7.0", "scaling", "c1", BROADCAST)),
        "was measured on release 0.7.0, not on " + release);
  }

  @Test
  void aNewReleaseNeedsAllFiguresAgain() throws Exception {
    setRelease("99.0.0");
    Verdict verdict = publish(figures("99.0.0", "scaling", "c1", BROADCAST));

    assertRefused(verdict, "release 99.0.0 lacks figures");
    assertThat(verdict.out()).contains("scripts/bench sync").doesNotContain("bench scaling");
  }

  @Test
  void anotherSetUpThanTheCaptionStatesIsRefused() throws Exception {
    for (String arguments : List.of("scaling --rounds 1", "scaling --size 64")) {
      assertRefused(publish(figures(release, arguments, "c1", BROADCAST)), "no table describes");
    }
    assertRefused(publish(figures(release, "scaling", "c2", BROADCAST)), "no table describes");
  }

  @Test
  void aRunThatLacksItsBaselineIsRefused() throws Exception {
    String alone = BROADCAST.replace(", \"gloo_8_s\": 80", "");

    assertRefused(publish(figures(release, "scaling", "c1", alone)), "a table needs 'gloo_8_s'");
  }

  private void assertRefused(Verdict verdict, String reason) {
    assertThat(verdict.exit()).isOne();
    assertThat(verdict.out()).contains(reason);
    assertNothingChanged();
  }

  private void assertNothingChanged() {
    for (String name : WRITTEN) {
      assertThat(top.resolve(name)).hasSameBinaryContentAs(Path.of(name));
    }
  }

  private void setRelease(String version) throws Exception {
    Files.writeString(
        top.resolve("pom.xml"),
        "<project xmlns='http://maven.apache.org/POM/4.0.0'><version>%s</version></project>"
            .formatted(version));
  }

  private Path figures(String version, String arguments, String compiler, String rows)
      throws Exception {
    return Files.writeString(
        top.resolve("figures.json"),
        """
        {%s, "run": {"release": "%s", "arguments": "%s --json /tmp/figures", "compiler": "%s",
                     "machine": "a machine"}}
        """
            .formatted(rows, version, arguments, compiler));
  }

  private String read(String name) throws Exception {
    return Files.readString(top.resolve(name));
  }

  private Verdict publish(Path... files) throws Exception {
    List<String> command =
        new ArrayList<>(
            List.of("python3", "-B", "scripts/bench.d/publish.py", "--top", top.toString()));
    for (Path file : files) {
      command.add(file.toString());
    }
    Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
    String out = new String(process.getInputStream().readAllBytes(), UTF_8);
    return new Verdict(process.waitFor(), out);
  }
}
