package io.regionfs.base.posix.processes;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ThreadFateTest {
  private static final long KILL = 1 << 8;
  private static final long ALARM = 1 << 13;
  private static final long TERM = 1 << 14;
  private static final long CHILD = 1 << 16;
  private static final long TERMINAL_STOP = 1 << 19;

  /** Of a program that has a handler for SIGALRM. */
  private static ThreadFate fate(long pending, long blocked, long ignored, int tracer) {
    return ThreadFate.parse(
        "Name:\tSigPnd: x\nTracerPid:\t%d\nSigPnd:\t0\nShdPnd:\t%x\nSigBlk:\t%x\nSigIgn:\t%x\nSigCgt:\t%x\n"
            .formatted(tracer, pending, blocked, ignored, ALARM));
  }

  @Test
  void onlyASignalWhoseDefaultActionEndsTheProgramKills() {
    assertThat(fate(ALARM | CHILD | TERMINAL_STOP, 0, 0, 0)).isEqualTo(ThreadFate.GOES_ON);
    assertThat(fate(ALARM | TERM, 0, 0, 0)).isEqualTo(ThreadFate.KILLED);
    assertThat(fate(TERM, TERM, 0, 0)).isEqualTo(ThreadFate.GOES_ON);
    assertThat(fate(TERM, 0, TERM, 0)).isEqualTo(ThreadFate.GOES_ON);
  }

  @Test
  void aDebuggerMayWithholdAllButSigkill() {
    assertThat(fate(TERM, 0, 0, 7)).isEqualTo(ThreadFate.GOES_ON);
    assertThat(fate(KILL, 0, 0, 7)).isEqualTo(ThreadFate.KILLED);
  }

  @Test
  void aThreadOfAnotherNamespaceIsUnknown() {
    assertThat(ThreadFate.of(0)).isEqualTo(ThreadFate.UNKNOWN);
    assertThat(ThreadFate.of((int) ProcessHandle.current().pid())).isEqualTo(ThreadFate.GOES_ON);
  }
}
