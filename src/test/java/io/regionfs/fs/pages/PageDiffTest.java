package io.regionfs.fs.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.ChangedBytes;
import io.regionfs.testing.Seeds;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

public class PageDiffTest {
  private static final int PAGE = 4096;
  private final long twin = RawMemory.allocate(PAGE);
  private final long page = RawMemory.allocate(PAGE);
  private PageDiff diff = new PageDiff(2 * PAGE);

  @AfterEach
  void free() {
    RawMemory.free(twin);
    RawMemory.free(page);
  }

  private void set(byte[] before, byte[] after) {
    RawMemory.put(twin, before, 0, before.length);
    RawMemory.put(page, after, 0, after.length);
  }

  @Test
  void whatIsEqualHasNoRuns() {
    set(new byte[PAGE], new byte[PAGE]);
    diff.compare(twin, page, PAGE, 0, PAGE);
    assertThat(diff.result().isEmpty()).isTrue();
  }

  @Test
  void runsAreExact() {
    byte[] after = new byte[PAGE];
    Arrays.fill(after, 5, 19, (byte) 1);
    after[21] = 1;
    after[PAGE - 1] = 1;
    set(new byte[PAGE], after);
    diff.compare(twin, page, PAGE, 100, PAGE);
    assertThat(text()).isEqualTo("105-119 121-122 4195-4196 ");
  }

  @Test
  void aLengthThatIsNoMultipleOfAWordIsCompared() {
    byte[] after = new byte[PAGE];
    after[12] = 1;
    after[13] = 1;
    set(new byte[PAGE], after);
    diff.compare(twin, page, 13, 0, PAGE);
    assertThat(text()).isEqualTo("12-13 ");
  }

  @Test
  void zerosOfTheKernelAreNoDifference() {
    byte[] before = new byte[PAGE];
    Arrays.fill(before, (byte) 7);
    byte[] after = before.clone();
    Arrays.fill(after, 10, 40, (byte) 0);
    after[20] = 9;
    set(before, after);
    diff.compare(twin, page, PAGE, 0, 15);
    assertThat(text()).isEqualTo("10-15 20-21 ");
  }

  @Test
  void randomChangesAreFound() {
    Random random = new Random(Seeds.choose());
    for (int round = 0; round < 200; round++) {
      byte[] before = new byte[PAGE];
      random.nextBytes(before);
      byte[] after = before.clone();
      for (int i = random.nextInt(500); i > 0; i--) {
        after[random.nextInt(PAGE)] = (byte) random.nextInt();
      }
      set(before, after);
      diff = new PageDiff(PAGE);
      diff.compare(twin, page, PAGE, 0, PAGE);
      ChangedBytes changed = diff.result();
      for (int at = changed.first(); at < changed.last(); at = changed.nextChanged(at + 1)) {
        assertThat(after[at]).isNotEqualTo(before[at]);
        before[at] = after[at];
      }
      assertThat(before).isEqualTo(after);
    }
  }

  @Test
  void aWordHasChangedIfOneOfItsBytesHas() {
    Random random = new Random(Seeds.choose());
    for (int round = 0; round < 60; round++) {
      int word = 2 << round % 3;
      int length = PAGE - random.nextInt(Long.BYTES);
      byte[] after = new byte[PAGE];
      BitSet expected = new BitSet();
      for (int at : random.ints(300, 0, length).toArray()) {
        after[at] = 1;
        expected.set(at & -word, Math.min(length, (at & -word) + word));
      }
      set(new byte[PAGE], after);
      diff = new PageDiff(length);
      diff.compare(twin, page, length, 0, PAGE);
      ChangedBytes changed = diff.wordsOf(word);
      BitSet found = new BitSet();
      for (int at = changed.first(); at < changed.last(); at = changed.nextChanged(at + 1)) {
        found.set(at);
      }
      assertThat(found).isEqualTo(expected);
    }
  }

  private String text() {
    StringBuilder text = new StringBuilder();
    ChangedBytes changed = diff.result();
    for (int at = changed.first();
        at < changed.last();
        at = changed.nextChanged(changed.runEnd(at))) {
      text.append(at).append('-').append(changed.runEnd(at)).append(' ');
    }
    return text.toString();
  }
}
