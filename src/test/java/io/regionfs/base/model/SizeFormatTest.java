package io.regionfs.base.model;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SizeFormatTest {
  @Test
  void writesForPeople() {
    assertThat(SizeFormat.format(0)).isEqualTo("0 B");
    assertThat(SizeFormat.format(1023)).isEqualTo("1023 B");
    assertThat(SizeFormat.format(1 << 20)).isEqualTo("1.0 MiB");
    assertThat(SizeFormat.format(3L << 29)).isEqualTo("1.5 GiB");
    assertThat(SizeFormat.format(500L << 30)).isEqualTo("500 GiB");
    assertThat(SizeFormat.format(Long.MAX_VALUE)).isEqualTo("8192 PiB");
  }
}
