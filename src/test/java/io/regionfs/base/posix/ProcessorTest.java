package io.regionfs.base.posix;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ProcessorTest {
  @Test
  void saysWhereRegionFsDoesNotRun() {
    assertThat(Architecture.refusal()).isEmpty();
    assertThat(Architecture.refusal("aarch64")).isEmpty();
    assertThat(Architecture.refusal("riscv64")).contains("riscv64");
  }
}
