package io.regionfs.base.model;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SizesTest {
  @Test
  void writesForPeople() {
    assertThat(Sizes.format(0)).isEqualTo("0 B");
    assertThat(Sizes.format(1023)).isEqualTo("1023 B");
    assertThat(Sizes.format(1 << 20)).isEqualTo("1.0 MiB");
    assertThat(Sizes.format(3L << 29)).isEqualTo("1.5 GiB");
    assertThat(Sizes.format(500L << 30)).isEqualTo("500 GiB");
    assertThat(Sizes.format(Long.MAX_VALUE)).isEqualTo("8192 PiB");
  }
}
