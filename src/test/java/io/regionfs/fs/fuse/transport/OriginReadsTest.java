package io.regionfs.fs.fuse.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class OriginReadsTest {
  private static final Duration PATIENCE = Duration.ofDays(1);
  private static final InodeId FILE = new InodeId(7);
  private static final int AHEAD = 8 * KernelPage.BYTES;

  private final ScheduledExecutorService clock = Executors.newSingleThreadScheduledExecutor();
  private final List<Long> interrupted = new ArrayList<>();
  private final OriginReads reads = new OriginReads(clock, PATIENCE, interrupted::add);

  @AfterEach
  void stopClock() {
    clock.shutdownNow();
  }

  private void begin(int firstRequest, int count, int length) {
    for (int i = 0; i < count; i++) {
      reads.onBegun(firstRequest + i, FILE, (long) i * AHEAD, length);
    }
  }

  private void checkAfterPatience() {
    reads.interruptIfManyWait(System.nanoTime() + PATIENCE.toNanos());
  }

  @Test
  void readAheadIsInterruptedOnlyWhenManyHaveWaitedLong() {
    begin(1, OriginReads.MANY, AHEAD);
    reads.interruptIfManyWait(System.nanoTime());
    reads.onEnded(1);
    checkAfterPatience();
    assertThat(interrupted).isEmpty();

    begin(1, 1, AHEAD);
    checkAfterPatience();
    assertThat(interrupted).hasSize(OriginReads.MANY);
  }

  @Test
  void aRequestForOnePageIsNeverInterrupted() {
    begin(1, OriginReads.MANY, KernelPage.BYTES);
    checkAfterPatience();
    assertThat(interrupted).isEmpty();
  }

  @Test
  void theKernelsSecondRequestIsNotInterrupted() {
    begin(1, OriginReads.MANY, AHEAD);
    checkAfterPatience();
    interrupted.forEach(reads::onEnded);
    interrupted.clear();

    begin(OriginReads.MANY + 1, OriginReads.MANY, AHEAD / 2);
    checkAfterPatience();
    assertThat(interrupted).isEmpty();
  }
}
