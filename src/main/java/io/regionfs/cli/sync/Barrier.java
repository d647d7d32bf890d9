package io.regionfs.cli.sync;

import io.regionfs.memory.words.BarrierWord;
import java.util.OptionalLong;

/** The barrier of src/main/c/regionfs.h. */
final class Barrier {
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
    long ticket = file.arrive(parties);
    if (BarrierWord.isBroken(ticket)) {
      return Outcome.BROKEN;
    }
    long end = BarrierWord.end(ticket, parties);
    OptionalLong reached = file.awaitRound(parties, end, deadline);
    if (reached.isEmpty() && breakBefore(end)) {
      return Outcome.TIMED_OUT;
    }
    long word = reached.orElseGet(file::load);
    return BarrierWord.wasBroken(ticket, word, parties) ? Outcome.BROKEN : Outcome.PASSED;
  }

  void abort() {
    breakBefore(LARGEST_WORD);
  }

  /** Returns false if the word has reached the end, or is broken already. */
  private boolean breakBefore(long end) {
    long word = file.load();
    while (Long.compareUnsigned(word, end) < 0 && !BarrierWord.isBroken(word)) {
      if (file.tryRelaxedSwap(word, BarrierWord.broken(word, parties))) {
        return true;
      }
      word = file.load();
    }
    return false;
  }
}
