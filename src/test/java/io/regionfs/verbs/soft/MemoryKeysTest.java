package io.regionfs.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;

class MemoryKeysTest {
  private static final int KEYS = 1 << 20; // 16 rounds

  @Test
  void noKeyIsGivenTwice() {
    long seed = new Random().nextLong();
    MemoryKeys keys = new MemoryKeys(new Random(seed));
    BitSet positive = new BitSet();
    BitSet negative = new BitSet();
    for (int i = 0; i < KEYS; i++) {
      int key = keys.next();
      BitSet given = key < 0 ? negative : positive;
      assertThat(given.get(key & Integer.MAX_VALUE)).as("key %d, seed %d", i, seed).isFalse();
      given.set(key & Integer.MAX_VALUE);
    }
  }
}
