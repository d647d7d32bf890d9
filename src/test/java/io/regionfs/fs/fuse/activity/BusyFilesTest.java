package io.regionfs.fs.fuse.activity;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class BusyFilesTest {
  private long now;
  private final BusyFiles files = new BusyFiles(() -> now);

  private List<Long> busiest(int most) {
    return files.busiest(most).stream().map(BusyFiles.Use::inode).toList();
  }

  @Test
  void busyFilesAreFoundAmongManyOthers() {
    Random random = new Random(1);
    for (int i = 0; i < 200_000; i++) {
      files.read(1_000 + random.nextInt(100_000), 100);
      if (i % 100 == 0) {
        files.read(7, 1 << 20);
        files.written(8, 1 << 19);
      }
    }
    assertThat(busiest(2)).containsExactly(7L, 8L);
  }

  @Test
  void ratesAreThoseOfTheLastTwoPeriods() {
    files.read(7, 500);
    now += TimeUnit.SECONDS.toNanos(5);
    files.nextPeriod();
    files.read(7, 1_500);
    files.written(9, 10);
    now += TimeUnit.SECONDS.toNanos(5);
    BusyFiles.Use use = files.busiest(10).get(0);
    assertThat(use.inode()).isEqualTo(7);
    assertThat(use.reads()).isCloseTo(0.2, within(1e-9));
    assertThat(use.readBytes()).isCloseTo(200, within(1e-9));
    assertThat(use.writes()).isZero();
    files.nextPeriod();
    files.nextPeriod();
    assertThat(busiest(10)).isEmpty();
  }
}
