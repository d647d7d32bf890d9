package io.regionfs.fs.fuse.cache;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Seeds;
import java.util.HashMap;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LookupCountsTest {
  @Test
  void agreesWithAMap() {
    Random random = new Random(Seeds.choose());
    LookupCounts counts = new LookupCounts();
    Map<Long, Long> model = new HashMap<>();
    for (int i = 0; i < 300_000; i++) {
      // Grows to thousands of inodes, shrinks, and grows again.
      boolean add = random.nextInt(10) < (i / 50_000 % 2 == 0 ? 7 : 2);
      long inode = 1L + random.nextInt(10_000);
      if (add) {
        counts.add(inode);
        model.merge(inode, 1L, Long::sum);
      } else {
        long lookups = 1L + random.nextInt(3);
        counts.remove(inode, lookups);
        model.computeIfPresent(inode, (key, count) -> count <= lookups ? null : count - lookups);
      }
      assertThat(counts.contains(inode)).isEqualTo(model.containsKey(inode));
    }
    for (long inode = 1; inode <= 10_000; inode++) {
      assertThat(counts.contains(inode)).as("inode %s", inode).isEqualTo(model.containsKey(inode));
    }
  }
}
