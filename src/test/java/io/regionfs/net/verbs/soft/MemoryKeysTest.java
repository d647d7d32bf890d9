package io.regionfs.net.verbs.soft;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Seeds;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MemoryKeysTest {
  private static final int KEYS = 1 << 20; // 16 rounds

  @Test
  void noKeyIsGivenTwice() {
    long seed = Seeds.choose();
    MemoryKeys keys = new MemoryKeys(new Random(seed));
    int[] given = IntStream.generate(keys::next).limit(KEYS).sorted().toArray();
    assertThat(IntStream.range(1, KEYS).filter(i -> given[i] == given[i - 1]))
        .as("seed %d", seed)
        .isEmpty();
  }
}
