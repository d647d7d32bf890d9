package io.regionfs.memory;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import org.jspecify.annotations.Nullable;

/**
 * One operation on an aligned word of 8 bytes.
 *
 * @param change null: the word is only read
 * @param until what the caller waits for next
 * @param multiple not 0: it waits instead for the result, rounded up to a multiple of this
 * @param id of a change, from {@link io.regionfs.base.model.AppendIds}; 0: no home records it
 * @param mayBeHole the region is a further part of a file, and may end before the word
 */
public record WordCall(
    long offset,
    @Nullable WordChange change,
    WordCondition until,
    long multiple,
    long id,
    boolean mayBeHole) {

  /** The word before the operation, and the last value that the home has seen. */
  public record Result(long old, long current) {}

  public WordCall {
    if (offset < 0 || offset % Long.BYTES != 0 || offset >= Region.MAX_SIZE) {
      throw new FsException(Errno.EINVAL, "no aligned offset in a file: " + offset);
    }
  }

  public static WordCall load(long offset) {
    return new WordCall(offset, null, WordCondition.ALWAYS, 0, 0, false);
  }

  public static WordCall change(long offset, WordChange change) {
    return new WordCall(offset, change, WordCondition.ALWAYS, 0, 0, false);
  }

  public WordCall waitingFor(WordCondition condition) {
    return new WordCall(offset, change, condition, 0, id, mayBeHole);
  }

  public WordCall waitingForMultipleOf(long divisor) {
    return new WordCall(offset, change, WordCondition.ALWAYS, divisor, id, mayBeHole);
  }

  public WordCall withoutWait() {
    return waitingFor(WordCondition.ALWAYS);
  }

  public WordCall withId(long number) {
    return new WordCall(offset, change, until, multiple, number, mayBeHole);
  }

  public WordCall inFurtherPart() {
    return new WordCall(offset, change, until, multiple, id, true);
  }

  public long end() {
    return offset + Long.BYTES;
  }

  public boolean waits() {
    return multiple != 0 || !until.equals(WordCondition.ALWAYS);
  }

  /** The result if the operation has found this word. */
  public Result resultOf(long old) {
    return new Result(old, change == null ? old : change.resultOf(old));
  }

  /** What the caller waits for if the operation has found this word. */
  public WordCondition conditionAfter(long old) {
    if (multiple == 0) {
      return until;
    }
    long result = resultOf(old).current();
    long rest = Long.remainderUnsigned(result, multiple);
    long rounded = rest == 0 ? result : result - rest + multiple;
    boolean overflows = Long.compareUnsigned(rounded, result) < 0;
    return WordCondition.atLeast(overflows ? -1 : rounded);
  }
}
