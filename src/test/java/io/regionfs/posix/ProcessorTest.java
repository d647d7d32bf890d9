package io.regionfs.posix;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ProcessorTest {
  @Test
  void saysWhereRegionFsDoesNotRun() {
    assertThat(Architecture.refusal()).isEmpty();
    assertThat(Architecture.refusal("aarch64", 4096)).isEmpty();
    assertThat(Architecture.refusal("aarch64", 65536)).contains("64 KiB", "pages of 4 KiB", "boot");
    assertThat(Architecture.refusal("riscv64", 4096)).contains("riscv64");
  }
}
