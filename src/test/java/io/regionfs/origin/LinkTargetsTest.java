package io.regionfs.origin;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LinkTargetsTest {
  @ParameterizedTest
  @CsvSource({
    "'', a, a",
    "'', ./a//b/, a/b",
    "'', ., .",
    "x/y, ../../blobs/1, ../../blobs/1",
    "x/y, .., ..",
    "x, /nfs/data/a, ../a",
    "x, /nfs/data, ..",
    "'', ../data/a, a",
    "'', ..,",
    "x, ../../other/a,",
    "'', /nfs/database,",
    "'', /,",
    "'', ../../../../nfs/other,",
    "x, up/../a,"
  })
  void aTargetStaysInTheCacheOrIsRefused(String directory, String target, String inCache) {
    assertThat(LinkTargets.within("/nfs/data", directory, target)).isEqualTo(inCache);
  }
}
