package io.regionfs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.RegionException.Reason;
import io.regionfs.client.structures.FakeMemory;
import io.regionfs.client.structures.HeapAccess;
import io.regionfs.client.structures.HeapLayout;
import io.regionfs.net.verbs.AtomicCapability;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class RegionHeapTest {
  private static final int BYTES = 64 << 10;

  private static HeapAccess open(FakeMemory memory, FakeMemory.Program program, String name)
      throws IOException {
    HeapAccess heap = new HeapAccess(program, memory.bytes::capacity, memory);
    heap.enter(name);
    return heap;
  }

  /** The blocks in a list, checked on the way. */
  private static List<Long> list(FakeMemory memory, int head, long owner) {
    List<Long> blocks = new ArrayList<>();
    long previous = 0;
    for (long at = memory.bytes.getLong(head); at != 0; at = field(memory, at, HeapLayout.NEXT)) {
      assertThat(field(memory, at, HeapLayout.OWNER)).isEqualTo(owner);
      if (owner > 0) {
        assertThat(field(memory, at, HeapLayout.PREVIOUS)).isEqualTo(previous);
      }
      previous = at;
      blocks.add(at);
      assertThat(blocks).as("a list without a circle").hasSizeLessThan(1000);
    }
    return blocks;
  }

  private static long field(FakeMemory memory, long block, int field) {
    return memory.bytes.getLong((int) block + field);
  }

  /** Every block is free, or has one owner, or is stored. Returns the stored ones. */
  private static Set<Long> check(FakeMemory memory) {
    Map<Long, Long> listed = new HashMap<>();
    for (int i = 0; i < HeapLayout.CLASSES; i++) {
      for (long block : list(memory, HeapLayout.freeList(i), HeapLayout.FREE)) {
        assertThat(listed.put(block, HeapLayout.FREE)).isNull();
        assertThat(HeapLayout.classOf(field(memory, block, HeapLayout.SIZE))).isEqualTo(i);
      }
    }
    for (long user = 1; user <= HeapLayout.MOST_USERS; user++) {
      for (long block : list(memory, HeapLayout.userList(user), user)) {
        assertThat(listed.put(block, user)).isNull();
      }
    }
    Set<Long> stored = new HashSet<>();
    long end = memory.bytes.getLong(HeapLayout.END);
    long at = HeapLayout.FIRST_END;
    while (at < end) {
      long block = at + HeapLayout.BLOCK_HEADER;
      if (field(memory, block, HeapLayout.OWNER) == HeapLayout.STORED) {
        assertThat(listed).doesNotContainKey(block);
        stored.add(block);
      } else {
        assertThat(listed).containsKey(block);
      }
      at += HeapLayout.sizeOf(field(memory, block, HeapLayout.SIZE));
    }
    assertThat(at).isEqualTo(end);
    return stored;
  }

  /** A program that replaces the root and frees and keeps some blocks. */
  private static void work(HeapAccess heap) throws IOException {
    long first = heap.allocate(100);
    heap.store(HeapLayout.ROOT, first);
    long second = heap.allocate(100);
    long third = heap.allocate(5000);
    long fourth = heap.allocate(100);
    heap.free(third);
    heap.store(HeapLayout.ROOT, second);
    heap.store(pointerIn(second), fourth);
    heap.store(pointerIn(second), 0);
    var _ = heap.allocate(4000);
  }

  private static long pointerIn(long block) {
    return block + 24;
  }

  private static void workOf(FakeMemory memory, FakeMemory.Program program) throws IOException {
    work(open(memory, program, "one"));
  }

  private static int stepsOfWork() throws IOException {
    FakeMemory memory = new FakeMemory(BYTES);
    FakeMemory.Program program = memory.new Program();
    workOf(memory, program);
    return program.done;
  }

  @Test
  void aCrashAfterAnyStepLeavesTheHeapWhole() throws IOException {
    int steps = stepsOfWork();
    assertThat(steps).isGreaterThan(50);
    for (int step = 0; step < steps; step++) {
      FakeMemory memory = new FakeMemory(BYTES);
      FakeMemory.Program program = memory.new Program();
      program.failAfter(step, false);
      assertThatThrownBy(() -> workOf(memory, program)).isInstanceOf(FakeMemory.Crash.class);
      HeapAccess other = open(memory, memory.new Program(), "two");
      long own = other.allocate(100);
      long root = memory.bytes.getLong(HeapLayout.ROOT);
      assertThat(check(memory)).as("after step " + step).containsAll(blocks(root));
      HeapAccess again = open(memory, memory.new Program(), "one");
      other.free(own);
      long replaced = again.allocate(10);
      again.store(HeapLayout.ROOT, replaced);
      again.store(HeapLayout.ROOT, 0);
      // Only the block to which a pointer in the root's block led can still be there.
      assertThat(check(memory)).as("after step " + step).hasSizeLessThanOrEqualTo(1);
    }
  }

  private static Set<Long> blocks(long root) {
    return root == 0 ? Set.of() : Set.of(root);
  }

  @Test
  void aBrokenConnectionChangesNothing() throws IOException {
    int steps = stepsOfWork();
    for (int step = 0; step < steps; step++) {
      FakeMemory memory = new FakeMemory(BYTES);
      FakeMemory.Program program = memory.new Program();
      program.failAfter(step, true);
      workOf(memory, program);
      assertThat(check(memory)).as("after step " + step).hasSize(1);
      assertThat(list(memory, HeapLayout.userList(1), 1)).as("after step " + step).hasSize(1);
    }
  }

  @Test
  void blocksOfSeveralHostsDoNotOverlap() throws Exception {
    ExecutorService threads = Executors.newFixedThreadPool(3);
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region one = cluster.open(0);
        Region two = cluster.open(1)) {
      one.resize(1 << 20);
      List<Future<?>> all = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        int program = i;
        all.add(threads.submit(() -> fill(program == 0 ? one : two, program)));
      }
      for (Future<?> each : all) {
        each.get(60, TimeUnit.SECONDS);
      }
    } finally {
      threads.shutdownNow();
    }
  }

  /** Allocates and frees blocks, and finds its own mark in each one. */
  private static int fill(Region region, int program) throws IOException {
    Random random = new Random(program);
    List<Long> blocks = new ArrayList<>();
    try (RegionHeap heap = RegionHeap.open(region, "program-" + program)) {
      for (int round = 0; round < 100; round++) {
        if (random.nextBoolean() || blocks.isEmpty()) {
          long block = heap.allocate(1 + random.nextInt(1000));
          region.putLong(block, block + program);
          blocks.add(block);
        } else {
          long block = blocks.remove(random.nextInt(blocks.size()));
          assertThat(region.getLong(block)).isEqualTo(block + program);
          heap.free(block);
        }
      }
    }
    return 0;
  }

  @Test
  void aHeapHasLimitsAndSaysSo() throws IOException {
    try (RegionFixture cluster = new RegionFixture(AtomicCapability.GLOBAL);
        Region region = cluster.open(0)) {
      region.resize(BYTES);
      try (RegionHeap heap = RegionHeap.open(region, "me")) {
        long block = heap.allocate(BYTES / 2);
        assertThatThrownBy(() -> heap.allocate(BYTES / 2))
            .isInstanceOfSatisfying(
                RegionException.class, e -> assertThat(e.reason()).isEqualTo(Reason.NO_SPACE));
        assertThatThrownBy(() -> heap.allocate(Long.MAX_VALUE)).isInstanceOf(RegionException.class);
        heap.store(RegionHeap.ROOT, block);
        assertThatThrownBy(() -> heap.free(block)).hasMessageContaining("has stored it");
        assertThatThrownBy(() -> heap.free(block + 1)).hasMessageContaining("not a block");
        assertThatThrownBy(() -> heap.store(64, 0)).hasMessageContaining("no place");
        heap.store(RegionHeap.ROOT, 0);
        assertThat(heap.allocate(BYTES / 2)).isEqualTo(block);
      }
      region.putLong(0, 1);
      assertThatThrownBy(() -> RegionHeap.open(region, "me"))
          .hasMessageContaining("something else");
    }
  }
}
