package io.regionfs.fs.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.mounts.HugePages;
import io.regionfs.base.restart.TwinFile;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

public class TwinMemoryTest {

  private static final int CHUNK_PAGES = (int) (HugePages.BYTES / KernelPage.BYTES);

  private final TwinMemory memory = new TwinMemory(4L * KernelPage.BYTES);

  @AfterEach
  void close() {
    memory.close();
  }

  @Test
  void theRoomShrinksWhileTheHostNeedsItsMemory() {
    try (TwinMemory some = new TwinMemory(1L << 30)) {
      long[] pages = take(some, 2 * TwinMemory.LEAST_PAGES);
      assertThat(some.isShort()).isFalse();
      some.limitTo(some.heldBytes() - 1);
      assertThat(some.isShort()).isTrue();
      assertThat(some.take(new long[1], 0)).isZero();
      some.limitTo(1L << 30);
      assertThat(some.isShort()).isFalse();
      some.give(pages);
      some.limitTo(0);
      some.releaseExcess();
      assertThat(some.heldBytes()).isEqualTo(64 << 20);
    }
  }

  private static long[] take(TwinMemory from, int pages) {
    long[] taken = new long[pages];
    assertThat(from.take(taken, 0)).isEqualTo(pages);
    assertThat(Arrays.stream(taken).distinct().filter(page -> page != 0).count()).isEqualTo(pages);
    return taken;
  }

  @Test
  void thereIsSoMuchAndNoMore() {
    long[] pages = new long[6];
    assertThat(memory.take(pages, 1)).as("one after the last").isEqualTo(5);
    assertThat(pages[0]).isZero();
    assertThat(pages[5]).isZero();
    assertThat(memory.usedPages()).isEqualTo(4);
    assertThat(memory.whenFree()).isNotDone();
    memory.give(pages);
    assertThat(memory.usedPages()).isZero();
    assertThat(memory.whenFree()).isDone();
  }

  @Test
  void whoWaitsGetsWhatIsGivenBack() {
    long[] pages = take(memory, 4);
    CompletableFuture<Void> waiting = memory.whenFree();
    memory.give(new long[] {0, pages[2]});
    assertThat(waiting).isDone();
    assertThat(take(memory, 1)).containsExactly(pages[2]);
  }

  @Test
  void itIsShortBeforeItIsGone() {
    take(memory, 3);
    assertThat(memory.isShort()).isFalse();
    take(memory, 1);
    assertThat(memory.isShort()).isTrue();
  }

  @Test
  void eachPageIsItsOwn() {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    try (TwinMemory some = new TwinMemory(3 * HugePages.BYTES)) {
      long[] pages = new long[3 * CHUNK_PAGES];
      for (int i = 0; i < 20_000; i++) {
        int at = random.nextInt(pages.length);
        long page = pages[at];
        if (page == 0) {
          pages[at] = take(some, 1)[0];
          RawMemory.fill(pages[at], KernelPage.BYTES, (byte) at);
        } else {
          assertThat(RawMemory.getByte(page)).as("seed %d", seed).isEqualTo((byte) at);
          assertThat(RawMemory.getByte(page + KernelPage.BYTES - 1)).isEqualTo((byte) at);
          some.give(new long[] {page});
          pages[at] = 0;
        }
        if (i % 1000 == 0) {
          some.trim();
        }
      }
      long used = Arrays.stream(pages).filter(page -> page != 0).count();
      assertThat((long) some.usedPages()).as("seed %d", seed).isEqualTo(used);
      some.give(pages);
      assertThat(some.usedPages()).isZero();
    }
  }

  @Test
  void whatIsNotNeededForAWhileIsGivenBack() {
    try (TwinMemory some = new TwinMemory(4 * HugePages.BYTES)) {
      assertThat(some.heldBytes()).isZero();
      long[] pages = take(some, 3 * CHUNK_PAGES);
      assertThat(some.heldBytes()).isEqualTo(3 * HugePages.BYTES);
      some.give(pages);
      some.trim();
      assertThat(some.heldBytes()).as("it was needed until now").isEqualTo(3 * HugePages.BYTES);
      some.give(take(some, CHUNK_PAGES + 1));
      some.trim();
      assertThat(some.heldBytes()).as("two chunks were needed").isEqualTo(2 * HugePages.BYTES);
      some.trim();
      assertThat(some.heldBytes()).isZero();
      RawMemory.fill(take(some, 1)[0], KernelPage.BYTES, (byte) 1);
      assertThat(some.heldBytes()).isEqualTo(HugePages.BYTES);
    }
  }

  @Test
  void whatIsUsedOutlivesTheClosing() {
    long[] page = take(memory, 1);
    memory.close();
    RawMemory.fill(page[0], KernelPage.BYTES, (byte) 1);
    assertThat(memory.heldBytes()).isEqualTo(HugePages.BYTES);
    memory.give(page);
    assertThat(memory.heldBytes()).isZero();
  }

  @Test
  void twinsInAFileAreOneMappingAndReachTheNextProcess(@TempDir Path directory) throws IOException {
    try (TwinFile file = TwinFile.create(directory);
        TwinMemory some = new TwinMemory(256L << 30)) {
      some.keepIn(file);
      long[] pages = take(some, 8 * CHUNK_PAGES);
      for (int chunk = 0; chunk < 8; chunk += 2) {
        some.give(Arrays.copyOfRange(pages, chunk * CHUNK_PAGES, (chunk + 1) * CHUNK_PAGES));
        Arrays.fill(pages, chunk * CHUNK_PAGES, (chunk + 1) * CHUNK_PAGES, 0);
      }
      some.trim();
      some.trim();
      assertThat(Files.readAllLines(Path.of("/proc/self/maps")))
          .filteredOn(line -> line.contains(directory.toString()))
          .hasSize(1);

      RawMemory.putLong(pages[pages.length - 1], 42);
      some.label(pages[pages.length - 1], 7, 9, 11);
      List<Long> found = new ArrayList<>();
      TwinFile.setAside(directory);
      TwinFile.readInherited(
          directory,
          (inode, page, bytes, zeroedFrom) ->
              found.addAll(List.of(inode.value(), page, RawMemory.getLong(bytes))));
      assertThat(found).containsExactly(7L, 9L, 42L);
      some.give(pages);
    }
  }
}
