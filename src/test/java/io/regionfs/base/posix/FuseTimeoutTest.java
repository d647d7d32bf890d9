package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FuseTimeoutTest {
  @ParameterizedTest
  @CsvSource({
    "0, 0, 0, 0",
    "60, 0, 60, 60",
    "60, 30, 60, 30",
    "60, 90, 60, 60",
    "0, 30, 65535, 30",
    "1, 2, 15, 15"
  })
  void itIsTheKernelsRule(int max, int byDefault, int longest, int unasked) {
    assertThat(new FuseTimeout(max, byDefault))
        .returns(longest, FuseTimeout::longest)
        .returns(unasked, FuseTimeout::unasked);
  }
}
