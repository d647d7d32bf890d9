package io.regionfs.cli.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class JobCacheOptionsTest {
  @TempDir private Path origin = Path.of("");

  private static Map<Path, String> plan(String... words) throws IOException {
    return CommandLine.populateCommand(new JobCacheOptions(), words)
        .plan("/mnt/job", List.of(Path.of("/mnt/job/out/checkpoints")));
  }

  private static void assertRefused(String reason, String... words) {
    assertThatThrownBy(() -> plan(words))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void originsAreRealPathsOrBuckets() throws IOException {
    Path real = Files.createDirectory(origin.resolve("a=b")).toRealPath();
    Path link = Files.createSymbolicLink(origin.resolve("link"), real);
    assertThat(
            plan("--cache=in/a=" + link, "--cache=/mnt/job/b=s3://data/set", "--cache=c=" + real))
        .containsExactly(
            entry(Path.of("/mnt/job/in/a"), real.toString()),
            entry(Path.of("/mnt/job/b"), "s3://data/set"),
            entry(Path.of("/mnt/job/c"), real.toString()));
  }

  @Test
  void aCacheHasADirectoryOfItsOwnInTheMount() {
    for (String directory : List.of("", ".", "..", "/elsewhere")) {
      assertRefused("takes a directory in /mnt/job", "--cache=" + directory + "=" + origin);
    }
    for (String directory : List.of("out", "out/checkpoints", "out/checkpoints/a")) {
      assertRefused("of its own", "--cache=" + directory + "=" + origin);
    }
    assertRefused("of its own", "--cache=a=" + origin, "--cache=a/b=" + origin);
  }

  @Test
  void aWrongOriginIsRefusedBeforeAnyHostStarts() throws IOException {
    assertRefused("and an origin", "--cache=a");
    assertRefused("and an origin", "--cache=a=");
    assertRefused("overlaps", "--cache=a=/mnt/job/b");
    assertRefused("s3://BUCKET", "--cache=a=gs://data");
    assertRefused("not a directory", "--cache=a=" + Files.createFile(origin.resolve("file")));
    assertThatThrownBy(() -> plan("--cache=a=" + origin.resolve("missing")))
        .isInstanceOf(NoSuchFileException.class);
  }

  @Test
  void optionsWithoutAnEffectAreRefused() {
    assertRefused("need --cache", "--cache-writable");
    assertRefused("need --cache", "--cache-immutable");
    assertRefused("need --cache", "--cache-exclude=*.tmp");
    assertRefused("no links", "--cache=a=s3://data", "--cache-keep-links");
    assertRefused("without --cache-user", "--cache=a=s3://data", "--cache-user=0");
  }
}
