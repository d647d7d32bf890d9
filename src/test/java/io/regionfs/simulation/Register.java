package io.regionfs.simulation;

import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * A range of a file, which each write fills with a number. As docs/semantics.md says, concurrent
 * writes may mix word by word, and one that has not returned may take effect twice. So each word
 * has to come from a write that no other had replaced when the read began.
 */
final class Register {
  private static final long NEVER = Long.MAX_VALUE;

  /** Times are {@link Scheduler#moment}s. Without an outcome, it may arrive until a fence. */
  static final class Write {
    private final long number;
    private final long begin;
    private final @Nullable SimulatedProcess writer;
    private long end = NEVER;
    private boolean acknowledged;

    private Write(long number, long begin, @Nullable SimulatedProcess writer) {
      this.writer = writer;
      this.number = number;
      this.begin = begin;
    }

    private boolean isOfAnEarlierProcessThan(Write other) {
      return writer != null
          && other.writer != null
          && writer.isDead()
          && writer.host.equals(other.writer.host);
    }
  }

  /** What was known when a read began. */
  record Read(long replacedBefore, int writes, boolean calm) {}

  final long offset;
  final int length;

  private final LongSupplier moments;
  private final List<Write> writes = new ArrayList<>();

  /** The latest begin of a write that has returned. */
  private long replacedBefore = -1;

  /** The first word as a read has found it since the last write; null: none has. */
  private @Nullable Long settled;

  Register(long offset, int length, LongSupplier moments) {
    this.offset = offset;
    this.length = length;
    this.moments = moments;
    acknowledge(beginWrite(0, null));
  }

  Write beginWrite(long number, @Nullable SimulatedProcess writer) {
    settled = null;
    writes.add(new Write(number, moments.getAsLong(), writer));
    return writes.getLast();
  }

  void acknowledge(Write write) {
    write.acknowledged = true;
    write.end = Math.min(write.end, moments.getAsLong());
    replacedBefore = Math.max(replacedBefore, write.begin);
    // What a killed node has left on its way must not overwrite the writes of its successor.
    for (Write other : writes) {
      if (other.isOfAnEarlierProcessThan(write)) {
        other.end = Math.min(other.end, write.begin);
      }
    }
  }

  /** It was refused, so no later read may see it. */
  void refuse(Write write) {
    write.end = -1;
  }

  /** The lock has passed on. No earlier write may arrive from now on. */
  void fence() {
    long now = moments.getAsLong();
    writes.forEach(write -> write.end = Math.min(write.end, now));
  }

  boolean isCertain() {
    return writes.stream().allMatch(write -> write.acknowledged);
  }

  Read beginRead() {
    boolean calm =
        writes.stream().allMatch(write -> write.acknowledged || write.end < replacedBefore);
    return new Read(replacedBefore, writes.size(), calm);
  }

  /**
   * Returns what is wrong; empty: nothing.
   *
   * @param words those beyond the end of the file are missing
   */
  String endRead(Read read, long[] words) {
    List<Long> allowed =
        writes.stream()
            .filter(write -> write.end > read.replacedBefore)
            .map(write -> write.number)
            .toList();
    long last = -1;
    for (int i = 0; i < length / Long.BYTES; i++) {
      long word = i < words.length ? words[i] : 0;
      if (word != last && !allowed.contains(word)) {
        String found = i < words.length ? "is " + word : "is beyond the end";
        return "the word at "
            + (offset + (long) i * Long.BYTES)
            + " "
            + found
            + ", not one of "
            + allowed;
      }
      last = word;
    }
    if (read.calm && read.writes == writes.size()) {
      long first = words.length == 0 ? 0 : words[0];
      if (settled != null && settled != first) {
        return "the word at "
            + offset
            + " was "
            + settled
            + " and is "
            + first
            + " without a write";
      }
      settled = first;
    }
    return "";
  }
}
