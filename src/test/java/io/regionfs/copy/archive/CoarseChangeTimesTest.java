package io.regionfs.copy.archive;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Change times from clocks that tick slowly, or that differ between hosts. */
class CoarseChangeTimesTest {
  private final Map<String, Instant> changed = new HashMap<>();
  private final List<String> oldestFirst = new ArrayList<>();
  private long now;
  private int repeats;

  /** The clock ticks only while one file is touched again and again. */
  private Instant touch(String path, long behind) {
    repeats = changed.containsKey(path) ? repeats + 1 : 0;
    now += repeats >= 2 ? 1 : 0;
    changed.put(path, Instant.ofEpochMilli(now - behind));
    return Instant.ofEpochMilli(now - behind);
  }

  private List<String> add(String format, int count) {
    List<String> series = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      series.add(format.formatted(i, "" + (char) ('a' + i % 26)));
    }
    oldestFirst.addAll(series);
    return series;
  }

  private void order(ChangeTimes.Filesystem filesystem) {
    ChangeTimes times = new ChangeTimes(filesystem);
    for (int i = oldestFirst.size() - 1; i >= 0; i--) {
      times.add(oldestFirst.get(i), null, Instant.ofEpochSecond(i), false, 1);
    }
    times.order(() -> {});
    assertThat(oldestFirst.stream().map(changed::get).toList()).isSorted();
  }

  @Test
  void checkpointsGetDistinctTimesHoweverManyFilesAreNewer() {
    List<List<String>> checkpoints =
        List.of(
            add("run1/step-%d.pt", 12),
            add("run2/step-%d.pt", 12),
            add("run2/step-%d/model.pt", 12),
            add("named/%2$s.ckpt", 12));
    var _ = add("run2/sample-%d.txt", 20_000);

    order((path, accessed) -> touch(path, 0));

    for (List<String> series : checkpoints) {
      assertThat(series.stream().map(changed::get)).as("%s", series).doesNotHaveDuplicates();
    }
    assertThat(now).as("ticks that were waited for").isLessThanOrEqualTo(512);
  }

  @Test
  void aHostWhoseClockIsBehindIsWaitedFor() {
    var _ = add("step-%d", 10);

    order((path, accessed) -> touch(path, path.endsWith("5") ? 50 : 0));

    assertThat(changed.values()).doesNotHaveDuplicates();
  }
}
