package io.regionfs.cli.sync;

import java.util.OptionalLong;

/** The barrier of src/main/c/regionfs.h, which explains the fields of its word. */
final class Barrier {
  private static final int GENERATION_SHIFT = 48;
  private static final int MARK_SHIFT = 42;
  private static final int ROUNDS = 64;
  private static final long LARGEST_WORD = -1;

  private final CounterFile file;
  private final int parties;

  enum Outcome {
    PASSED,
    /** This party has broken it. */
    TIMED_OUT,
    BROKEN
  }

  Barrier(CounterFile file, int parties) {
    this.file = file;
    this.parties = parties;
  }

  Outcome await(long deadline) {
    long ticket = file.add(1);
    if (isBroken(ticket)) {
      return Outcome.BROKEN;
    }
    long end = ticket - Long.remainderUnsigned(ticket, parties) + parties;
    OptionalLong reached = file.awaitAtLeast(end, deadline);
    if (reached.isEmpty() && breakBefore(end)) {
      return Outcome.TIMED_OUT;
    }
    long word = reached.orElseGet(file::load);
    boolean marked = (word >>> MARK_SHIFT) % ROUNDS == round(ticket);
    return generation(word) != generation(ticket) && marked ? Outcome.BROKEN : Outcome.PASSED;
  }

  void abort() {
    breakBefore(LARGEST_WORD);
  }

  /** Returns false if the word has reached the end, or is broken already. */
  private boolean breakBefore(long end) {
    long word = file.load();
    while (Long.compareUnsigned(word, end) < 0 && !isBroken(word)) {
      long broken = (generation(word) + 1) << GENERATION_SHIFT | round(word) << MARK_SHIFT;
      if (file.tryRelaxedSwap(word, broken)) {
        return true;
      }
      word = file.load();
    }
    return false;
  }

  private long round(long word) {
    return Long.remainderUnsigned(Long.divideUnsigned(word, parties), ROUNDS);
  }

  private static long generation(long word) {
    return word >>> GENERATION_SHIFT;
  }

  private static boolean isBroken(long word) {
    return generation(word) % 2 == 1;
  }
}
