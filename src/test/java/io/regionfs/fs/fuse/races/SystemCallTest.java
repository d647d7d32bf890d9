package io.regionfs.fs.fuse.races;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.Syscalls;
import org.junit.jupiter.api.Test;

/** What /proc/PID/syscall says. */
class SystemCallTest {
  private static int splicedFrom(long number) {
    String rest = " 0x4 0x3 0x0 0xffffffffffffffff 0x0 0x0 0x7ffd5ab0 0x7f1de2e4\n";
    return SystemCall.parse(number + rest).splicedFrom();
  }

  @Test
  void theDescriptorThatIsReadForOthers() {
    assertThat(splicedFrom(Syscalls.SENDFILE)).isEqualTo(3);
    assertThat(splicedFrom(Syscalls.SPLICE)).isEqualTo(4);
    assertThat(splicedFrom(Syscalls.COPY_FILE_RANGE)).isEqualTo(4);
    assertThat(splicedFrom(Syscalls.IO_SUBMIT)).isEqualTo(-1);
  }

  @Test
  void aThreadInNoCall() {
    assertThat(SystemCall.parse("-1 0x7ffd5ab0 0x7f1de2e4\n")).isEqualTo(SystemCall.FAULT);
    assertThat(SystemCall.parse("running\n")).isEqualTo(SystemCall.UNKNOWN);
  }
}
