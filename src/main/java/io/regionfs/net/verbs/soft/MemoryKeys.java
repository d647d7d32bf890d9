package io.regionfs.net.verbs.soft;

import java.nio.ByteBuffer;
import java.nio.IntBuffer;
import java.util.Random;

/**
 * Gives every 32-bit number once, in an order that nobody can guess, without remembering which were
 * given. The upper halves come in a random order, each once per round. Each upper half starts at a
 * random place in a random order of the lower halves, and moves on by one place per round.
 */
final class MemoryKeys {
  private static final int HALVES = 1 << Character.SIZE;

  private final char[] upper;
  private final char[] lower;
  private final char[] starts = new char[HALVES];
  private int place;
  private int round;

  /**
   * @param random a SecureRandom, except in tests
   */
  MemoryKeys(Random random) {
    byte[] drawn = new byte[3 * HALVES * Integer.BYTES]; // at once, which is a hundred times faster
    random.nextBytes(drawn);
    IntBuffer numbers = ByteBuffer.wrap(drawn).asIntBuffer();
    upper = shuffled(numbers);
    lower = shuffled(numbers);
    for (int i = 0; i < HALVES; i++) {
      starts[i] = (char) numbers.get();
    }
  }

  private static char[] shuffled(IntBuffer random) {
    char[] all = new char[HALVES];
    for (int i = 1; i < HALVES; i++) {
      int other = Integer.remainderUnsigned(random.get(), i + 1);
      all[i] = all[other];
      all[other] = (char) i;
    }
    return all;
  }

  int next() {
    int high = upper[place];
    int low = lower[(starts[place] + round) % HALVES];
    place++;
    if (place == HALVES) {
      place = 0;
      round = (round + 1) % HALVES;
    }
    return high << Character.SIZE | low;
  }
}
