package io.regionfs.cli.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PersistTargetsTest {
  @ParameterizedTest
  @CsvSource({
    "s3:runs/7,false,true",
    "me@10.0.0.11:/runs,false,true",
    "store11:9000/runs,false,true",
    "runs/7,true,true",
    "runs/7,false,false",
    "./s3:runs,true,false",
    "/runs/a:b,true,false",
    "runs/a:b,false,false",
    "2027-01-02T03:04,false,false"
  })
  void whatIsMeantForAServerIsNoDirectory(
      String text, boolean hasBucketOptions, boolean isRefused) {
    Throwable refusal =
        catchThrowable(() -> PersistTargets.requireMeantAsDirectory(text, hasBucketOptions));
    assertThat(refusal instanceof IllegalArgumentException).isEqualTo(isRefused);
  }
}
