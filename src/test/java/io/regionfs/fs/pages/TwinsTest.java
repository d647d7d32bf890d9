package io.regionfs.fs.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.testing.Seeds;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Against a map of pages. */
public class TwinsTest {
  private static final int PAGE = 4096;
  private static final int PAGES = 100;
  private static final int ROOM = 32768;

  /** The twins that the next process would take over. */
  private final Set<Long> labelled = new TreeSet<>();

  private final Twins twins =
      new Twins(
          new Twins.Labels() {
            @Override
            public void label(long address, long page, int zeroedFrom) {
              labelled.add(address);
            }

            @Override
            public void clear(long address) {
              labelled.remove(address);
            }
          });
  private final Map<Long, long[]> model = new LinkedHashMap<>();
  private final Set<Long> given = new TreeSet<>();
  private long nextAddress = 1;
  private long held;

  private void put(long first, int pages, long time, Random random) {
    long[] addresses = new long[pages];
    Set<Long> old = new TreeSet<>();
    for (int i = 0; i < pages; i++) {
      addresses[i] = random.nextInt(10) == 0 ? 0 : nextAddress++;
      if (addresses[i] != 0) {
        long[] before = model.put(first + i, new long[] {addresses[i], time, PAGE});
        if (before != null) {
          old.add(before[0]);
        }
      }
    }
    twins.put(first, addresses, time);
    assertThat(set(addresses)).isEqualTo(old);
  }

  private static Set<Long> set(long[] addresses) {
    Set<Long> set = new TreeSet<>();
    Arrays.stream(addresses).filter(address -> address != 0).forEach(set::add);
    return set;
  }

  private void forget(long first, long end, long before) {
    Set<Long> old = new TreeSet<>();
    model
        .entrySet()
        .removeIf(entry -> {
          long page = entry.getKey();
          boolean gone = page >= first && page < end && entry.getValue()[1] < before;
          if (gone) {
            old.add(entry.getValue()[0]);
          }
          return gone;
        });
    given.clear();
    twins.forget(first, end, before, pages -> given.addAll(set(pages)));
    assertThat(given).isEqualTo(old);
  }

  private void zeroed(long from) {
    twins.zeroed(from, Long.MAX_VALUE);
    model.forEach((page, twin) ->
        twin[2] = Math.min(twin[2], Math.max(0, Math.min(PAGE, from - page * PAGE))));
  }

  @Test
  void theyAreLikeAMap() {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    for (int i = 0; i < 20_000; i++) {
      long first = random.nextInt(PAGES);
      int pages = 1 + random.nextInt(20);
      switch (random.nextInt(8)) {
        case 0, 1, 2 -> put(first, pages, i, random);
        case 3 -> forget(first, first + pages, i - random.nextInt(20));
        case 4 -> zeroed(random.nextInt((PAGES + 20) * PAGE));
        case 5 -> {
          twins.markZeroed(first, PAGE);
          model.computeIfPresent(first, (page, twin) -> new long[] {twin[0], twin[1], PAGE});
        }
        case 6 -> {
          if (random.nextInt(20) == 0) {
            forget(0, Long.MAX_VALUE / PAGE + 1, i - random.nextInt(20));
          }
        }
        default -> {
          long[] twin = model.get(first);
          assertThat(twins.address(first))
              .as("seed %d", seed)
              .isEqualTo(twin == null ? 0 : twin[0]);
          if (twin != null) {
            assertThat(twins.zeroedFrom(first)).as("seed %d", seed).isEqualTo((int) twin[2]);
          }
        }
      }
    }
    forget(0, Long.MAX_VALUE / PAGE + 1, Long.MAX_VALUE);
    assertThat(twins.victims(PAGES)).isEmpty();
  }

  @Test
  void aTwinIsGivenBackOnceAndNotWhileItIsOnLoan() {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    Deque<Twins.Loan> loans = new ArrayDeque<>();
    Deque<Set<Long>> lent = new ArrayDeque<>();
    Twins.Taker memory =
        pages -> {
          for (long address : set(pages)) {
            assertThat(lent.stream().anyMatch(one -> one.contains(address)))
                .as("on loan, seed %d", seed)
                .isFalse();
            assertThat(given.add(address)).as("first time, seed %d", seed).isTrue();
            labelled.remove(address);
          }
        };
    for (int i = 0; i < 5_000; i++) {
      long first = random.nextInt(PAGES);
      long end = first + 1 + random.nextInt(40);
      int event = random.nextInt(5);
      if (event == 0) {
        long[] addresses = LongStream.range(first, end).map(page -> nextAddress++).toArray();
        twins.put(first, addresses, i);
        memory.give(addresses);
      } else if (event == 1) {
        twins.forget(first, end, Long.MAX_VALUE, memory);
      } else if (event == 2) {
        Twins.Loan loan = twins.lend(first, end);
        long[] addresses = LongStream.range(first, end).map(loan::address).toArray();
        assertThat(addresses).isEqualTo(LongStream.range(first, end).map(twins::address).toArray());
        loans.add(loan);
        lent.add(set(addresses));
      } else if (!loans.isEmpty()) {
        lent.remove();
        twins.endLoan(loans.remove(), memory);
      }
      assertThat(labelled)
          .as("seed %d", seed)
          .isEqualTo(set(twins.pages().map(twins::address).toArray()));
    }
    lent.clear();
    loans.forEach(loan -> twins.endLoan(loan, memory));
    twins.forget(0, Long.MAX_VALUE / PAGE + 1, Long.MAX_VALUE, memory);
    assertThat(given).hasSize((int) nextAddress - 1);
  }

  /** Reads an array 32 pages at a time, and returns the share of the room that it has found. */
  private double pass(long first, long pages) {
    long found = 0;
    for (long at = first; at < first + pages; at += 32) {
      long[] missing = new long[32];
      for (int i = 0; i < missing.length; i++) {
        missing[i] = twins.address(at + i) == 0 ? nextAddress++ : 0;
        found += missing[i] == 0 ? 1 : 0;
        held += missing[i] == 0 ? 0 : 1;
      }
      twins.put(at, missing, 0);
      while (held > ROOM) {
        for (Range victims : twins.victims(2048)) {
          long end = victims.to() / PAGE;
          assertThat(LongStream.range(victims.from() / PAGE, end).map(twins::address).min())
              .as("a page without a twin may be being read")
              .isNotEqualTo(OptionalLong.of(0));
          held -= victims.length() / PAGE;
          twins.forget(victims.from() / PAGE, end, Long.MAX_VALUE, gone -> {});
        }
      }
    }
    return (double) found / ROOM;
  }

  @ParameterizedTest
  @CsvSource({"1.25,0.7", "2,0.6", "4,0.33"})
  void anArrayThatDoesNotFitKeepsAPartFromPassToPass(double rooms, double share) {
    long pages = (long) (rooms * ROOM);
    assertThat(pass(0, pages)).isZero();
    for (int again = 0; again < 5; again++) {
      assertThat(pass(0, pages)).isGreaterThan(share);
    }
  }

  @Test
  void scatteredPagesAreEvictedTogether() {
    for (int i = 0; i < 1600; i++) {
      twins.put(i * 64L, new long[] {nextAddress++}, 0);
    }
    assertThat(twins.victims(50)).hasSize(50).allMatch(range -> range.length() == PAGE);
  }

  @Test
  void aNewWorkingSetDisplacesAnOldOne() {
    assertThat(pass(0, ROOM)).isZero();
    double[] found = IntStream.range(0, 30).mapToDouble(i -> pass(2 * ROOM, ROOM / 2)).toArray();
    assertThat(found[found.length - 1]).isEqualTo(0.5);
  }
}
