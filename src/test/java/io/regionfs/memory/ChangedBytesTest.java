package io.regionfs.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.testing.Seeds;
import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ChangedBytesTest {
  private static final int BYTES = 6 * KernelPage.BYTES;
  private final Random random = new Random(Seeds.choose());

  private BitSet randomRuns() {
    BitSet bits = new BitSet();
    for (int runs = 1 << random.nextInt(10); runs > 0; runs--) {
      int start = random.nextInt(BYTES);
      bits.set(start, Math.min(BYTES, start + 1 + random.nextInt(30)));
    }
    return bits;
  }

  @Test
  void stretchesHaveAllChangedBytesAndNoUnchangedPage() {
    for (int round = 0; round < 200; round++) {
      BitSet bits = randomRuns();
      BitSet found = new BitSet();
      long pages = 0;
      for (ChangedBytes stretch : ChangedBytes.of(bits).stretches(0)) {
        pages += (stretch.last() - 1) / KernelPage.BYTES - stretch.first() / KernelPage.BYTES + 1;
        for (int at = stretch.first(); at < stretch.last(); at = stretch.nextChanged(at + 1)) {
          found.set(at);
        }
      }
      assertThat(found).isEqualTo(bits);
      assertThat(pages)
          .isEqualTo(bits.stream().map(at -> at / KernelPage.BYTES).distinct().count());
    }
  }

  @Test
  void aCopyOfAnyPartStoresExactlyItsChangedBytes() {
    try (AnonymousBuffer source = new AnonymousBuffer(BYTES);
        AnonymousBuffer target = new AnonymousBuffer(BYTES)) {
      RawMemory.fill(source.address(), BYTES, (byte) 1);
      for (int round = 0; round < 200; round++) {
        BitSet bits = randomRuns();
        ChangedBytes changed = ChangedBytes.of(bits);
        int from = random.nextInt(changed.first(), changed.last());
        int to = random.nextInt(from, changed.last()) + 1;
        RawMemory.fill(target.address(), BYTES, (byte) 0);
        changed.copy(from, to - from, source.address() + from, target.address() + from);
        BitSet stored = new BitSet();
        for (int at = 0; at < BYTES; at++) {
          stored.set(at, RawMemory.getByte(target.address() + at) == 1);
        }
        bits.clear(0, from);
        bits.clear(to, BYTES);
        assertThat(stored).isEqualTo(bits);
        assertThat(changed.within(from, to).count()).isEqualTo(bits.cardinality());
      }
    }
  }
}
