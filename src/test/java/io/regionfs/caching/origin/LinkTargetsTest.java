package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LinkTargetsTest {
  private static final Set<String> DIRECTORIES =
      Set.of("", "home", "nfs", "nfs/other", "nfs/data", "nfs/data/x", "nfs/data/x/y");
  private static final Map<String, String> LINKS =
      Map.of(
          "home/set", "/nfs/data",
          "nfs/other/back", "../data/a",
          "nfs/data/deep", "x/y",
          "nfs/data/up", "..",
          "nfs/data/loop", "loop");

  private final LinkTargets targets =
      new LinkTargets(
          "/nfs/data",
          names -> {
            String path = String.join("/", OriginDirectory.names(String.join("/", names)));
            boolean exists =
                DIRECTORIES.contains(path) || LINKS.containsKey(path) || path.endsWith("/a");
            return exists
                ? new LinkTargets.Step(DIRECTORIES.contains(path), LINKS.get(path))
                : null;
          });

  @ParameterizedTest
  @CsvSource({
    "'', a, a",
    "'', ./x//y/, ./x//y/",
    "'', deep/a, deep/a",
    "x/y, ../../blobs/1, ../../blobs/1",
    "x, /nfs/data/a, ../a",
    "x, /nfs/data, ..",
    "'', ../data/a, a",
    "'', deep/../a, x/a",
    "'', up/data/a, a",
    "x, /home/set/a, ../a",
    "'', ../other/../data/x, x",
    "'', /nfs/other/back, a",
    "'', missing/../a, missing/.",
    "'', /nfs/data/a/, a/.",
    "'', loop/../a, loop/."
  })
  void aLinkThatEndsInTheOriginLeadsIntoTheCache(String directory, String target, String inCache)
      throws IOException {
    assertThat(targets.resolve(directory, target))
        .isEqualTo(new LinkTargets.End(inCache, false, null));
  }

  @ParameterizedTest
  @CsvSource({
    "'', .., /nfs/data/..",
    "x, ../../other/a, /nfs/data/x/../../other/a",
    "'', /nfs/database, /nfs/database",
    "'', /, /",
    "'', up/other, /nfs/data/up/other",
    "'', /missing/../nfs/data/a, /missing/../nfs/data/a"
  })
  void aLinkThatLeadsOutStartsAtTheOrigin(String directory, String target, String inCache)
      throws IOException {
    LinkTargets.End end = targets.resolve(directory, target);
    assertThat(end.leadsOut()).isTrue();
    assertThat(end.inCache()).isEqualTo(inCache);
  }

  @Test
  void onlyATargetThatExistsIsNamed() throws IOException {
    assertThat(targets.resolve("", "../other").outside()).isEqualTo(List.of("nfs", "other"));
    assertThat(targets.resolve("", "../gone").outside()).isNull();
  }
}
