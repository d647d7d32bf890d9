package io.regionfs.fs.fuse.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OverdueRequestsTest {
  private record Wait(long unique, boolean isRepeatable, List<Errno> ends)
      implements InterruptibleWait {
    @Override
    public void interrupt(Errno errno) {
      ends.add(errno);
    }
  }

  /** A negative number is that of a request that was sent again. */
  @ParameterizedTest
  @CsvSource({
    "2, true, 16, EAGAIN",
    "2, false, 48, ENOLCK",
    "-2, true, 4, EAGAIN",
    "-2, false, 4, ENOLCK"
  })
  void aWaitGetsAPartOfTheTimeout(long unique, boolean isRepeatable, int seconds, Errno errno) {
    OverdueRequests overdue = new OverdueRequests(Duration.ofSeconds(64));
    Wait wait = new Wait(unique, isRepeatable, new ArrayList<>());
    assertThat(overdue.tryEnd(wait, Duration.ofSeconds(seconds).toNanos() - 1)).isFalse();
    assertThat(wait.ends).isEmpty();
    assertThat(overdue.tryEnd(wait, Duration.ofSeconds(seconds).toNanos())).isTrue();
    assertThat(wait.ends).containsExactly(errno);
  }
}
