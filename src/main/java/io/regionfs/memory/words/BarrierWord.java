package io.regionfs.memory.words;

/** The word of a barrier. Source: src/main/c/regionfs.h, which explains its fields. */
public final class BarrierWord {
  private static final int GENERATION_SHIFT = 48;
  private static final int MARK_SHIFT = 42;
  private static final int ROUNDS = 64;

  private BarrierWord() {}

  /** The word that completes the round of an arrival that has found this ticket. */
  public static long end(long ticket, long parties) {
    return ticket - Long.remainderUnsigned(ticket, parties) + parties;
  }

  public static boolean isBroken(long word) {
    return generation(word) % 2 == 1;
  }

  /** What breaking makes of a word that is not broken. */
  public static long broken(long word, long parties) {
    return (generation(word) + 1) << GENERATION_SHIFT | round(word, parties) << MARK_SHIFT;
  }

  /** Whether a ticket's round was broken, by a word from after the end of that round. */
  public static boolean wasBroken(long ticket, long word, long parties) {
    return generation(word) != generation(ticket)
        && (word >>> MARK_SHIFT) % ROUNDS == round(ticket, parties);
  }

  private static long round(long word, long parties) {
    return Long.remainderUnsigned(Long.divideUnsigned(word, parties), ROUNDS);
  }

  private static long generation(long word) {
    return word >>> GENERATION_SHIFT;
  }
}
