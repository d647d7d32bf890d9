package io.regionfs.fs.pages;

import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.WrittenRanges.Range;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The addresses of the twins of one file's pages, by page number. They are kept in blocks of
 * neighbouring pages, so that a mapping that is read from end to end needs few objects. The blocks
 * are in the order in which the kernel got their pages. Not for several threads, except for the
 * bytes of a {@link Loan}.
 */
public final class Twins {
  private static final int PAGE = KernelPage.BYTES;
  static final int BLOCK_PAGES = 16;
  private static final long NO_BLOCK = -1;

  /** One eviction in so many takes the eldest pages. */
  private static final int EVICTIONS_PER_ELDEST = 8;

  private final Map<Long, Block> blocks = new LinkedHashMap<>();

  /** The numbers of the youngest quarter of the blocks, in the same order. */
  private final Set<Long> young = new LinkedHashSet<>();

  private int evictions;

  /** The block that was looked at last. */
  private long lastNumber = NO_BLOCK;

  private @Nullable Block last;

  private final Labels labels;

  private static final class Block {
    /** For each page, the address of its twin; 0 if it has none. */
    final long[] addresses = new long[BLOCK_PAGES];

    final long[] givenAt = new long[BLOCK_PAGES];

    /** For each page, from which byte on the kernel may have zeroed it. */
    final int[] zeroedFrom = new int[BLOCK_PAGES];

    int count;
    int loans;

    /** The twins that have left the block while it was on loan. */
    List<Long> retired = List.of();
  }

  /**
   * The twins that neighbouring pages had at one moment. Their memory stays valid until {@link
   * #endLoan}, also if they are forgotten or replaced. So a thread can copy, compare and digest
   * them without a lock.
   */
  static final class Loan {
    private final long first;
    private final long[] addresses;
    private final int[] zeroedFrom;
    private final List<Block> blocks = new ArrayList<>(1);

    private Loan(long first, int count) {
      this.first = first;
      this.addresses = new long[count];
      this.zeroedFrom = new int[count];
    }

    /** As {@link Twins#address}. */
    long address(long page) {
      return addresses[(int) (page - first)];
    }

    /** As {@link Twins#zeroedFrom}, of a page that has a twin. */
    int zeroedFrom(long page) {
      return zeroedFrom[(int) (page - first)];
    }
  }

  /** Is told which page each twin belongs to, and each change of {@link #zeroedFrom}. */
  interface Labels {
    void label(long address, long page, int zeroedFrom);

    /** The twin belongs to no page any more, although its memory is not given back yet. */
    void clear(long address);
  }

  Twins(Labels labels) {
    this.labels = labels;
  }

  /** Takes back the memory of twins. */
  interface Taker {
    /**
     * @param pages addresses of pages; zeros are to be passed over
     */
    void give(long[] pages);
  }

  private @Nullable Block block(long number) {
    if (number != lastNumber) {
      last = blocks.get(number);
      lastNumber = number;
    }
    return last;
  }

  private static int inBlock(long page) {
    return (int) (page % BLOCK_PAGES);
  }

  /** Address of a page's twin; 0: it has none. */
  long address(long page) {
    Block block = block(page / BLOCK_PAGES);
    return block == null ? 0 : block.addresses[inBlock(page)];
  }

  /**
   * From which byte on the kernel may have zeroed the page itself; the size of a page if nowhere.
   */
  int zeroedFrom(long page) {
    Block block = block(page / BLOCK_PAGES);
    return block == null ? PAGE : block.zeroedFrom[inBlock(page)];
  }

  /**
   * @param end number of the page after the last
   */
  Loan lend(long first, long end) {
    Loan loan = new Loan(first, (int) (end - first));
    for (long page = first, part; page < end; page += part) {
      part = Math.min(end - page, BLOCK_PAGES - inBlock(page));
      Block block = block(page / BLOCK_PAGES);
      if (block != null) {
        block.loans++;
        loan.blocks.add(block);
        int to = (int) (page - first);
        System.arraycopy(block.addresses, inBlock(page), loan.addresses, to, (int) part);
        System.arraycopy(block.zeroedFrom, inBlock(page), loan.zeroedFrom, to, (int) part);
      }
    }
    return loan;
  }

  void endLoan(Loan loan, Taker taker) {
    for (Block block : loan.blocks) {
      if (--block.loans == 0 && !block.retired.isEmpty()) {
        taker.give(block.retired.stream().mapToLong(Long::longValue).toArray());
        block.retired = List.of();
      }
    }
  }

  /** A twin leaves its block. Returns its address if its memory is free now, and otherwise 0. */
  private long retire(Block block, long address) {
    if (block.loans == 0 || address == 0) {
      return address;
    }
    labels.clear(address); // or the next process might take it for the page's twin
    if (block.retired.isEmpty()) {
      block.retired = new ArrayList<>();
    }
    block.retired.add(address);
    return 0;
  }

  /** The first page of each block that has twins, in ascending order. */
  long[] blockStarts() {
    return blocks.keySet().stream().mapToLong(number -> number * BLOCK_PAGES).sorted().toArray();
  }

  /** The pages that have twins. */
  LongStream pages() {
    return LongStream.of(blockStarts())
        .flatMap(first -> LongStream.range(first, first + BLOCK_PAGES))
        .filter(page -> address(page) != 0);
  }

  /** Sets {@link #zeroedFrom} of one page. */
  void markZeroed(long page, int from) {
    Block block = block(page / BLOCK_PAGES);
    if (block != null) {
      markZeroed(block, page, from);
    }
  }

  private void markZeroed(Block block, long page, int from) {
    int at = inBlock(page);
    block.zeroedFrom[at] = from;
    if (block.addresses[at] != 0) {
      labels.label(block.addresses[at], page, from);
    }
  }

  /** Records that the kernel may zero the pages of a range of the file, from its first byte on. */
  void zeroed(long from, long to) {
    long first = from / PAGE;
    long end = (to - 1) / PAGE + 1;
    LongStream pages =
        end - first <= (long) blocks.size() * BLOCK_PAGES
            ? LongStream.range(first, end)
            : LongStream.of(blockStarts())
                .filter(start -> start + BLOCK_PAGES > first)
                .flatMap(start ->
                    LongStream.range(Math.max(first, start), Math.min(end, start + BLOCK_PAGES)));
    pages.forEach(page ->
        markZeroed(page, Math.min((int) Math.max(0, from - page * PAGE), zeroedFrom(page))));
  }

  /**
   * Gives neighbouring pages twins.
   *
   * @param first number of the first page
   * @param addresses of the new twins; 0 for a page that gets none. When this returns, the array
   *     has the addresses of the twins that were replaced and are not on loan
   */
  void put(long first, long[] addresses, long givenAt) {
    Block block = null;
    for (int i = 0; i < addresses.length; i++) {
      if (addresses[i] == 0) {
        continue;
      }
      long page = first + i;
      int at = inBlock(page);
      if (block == null || page / BLOCK_PAGES != lastNumber) {
        block = youngest(page / BLOCK_PAGES);
      }
      long old = block.addresses[at];
      block.count += old == 0 ? 1 : 0;
      block.addresses[at] = addresses[i];
      block.givenAt[at] = givenAt;
      markZeroed(block, page, PAGE);
      addresses[i] = retire(block, old);
    }
  }

  /** As {@link #put}, but pages that have a twin keep it, and leave the new one in the array. */
  void putIfAbsent(long first, long[] addresses, long givenAt) {
    long[] wanted = new long[addresses.length];
    for (int i = 0; i < addresses.length; i++) {
      if (address(first + i) == 0) {
        wanted[i] = addresses[i];
        addresses[i] = 0;
      }
    }
    put(first, wanted, givenAt);
  }

  private Block youngest(long number) {
    Block block = blocks.remove(number);
    if (block == null) {
      block = new Block();
    }
    blocks.put(number, block);
    young.remove(number);
    young.add(number);
    while (young.size() > blocks.size() / 4) {
      young.remove(young.iterator().next());
    }
    last = block;
    lastNumber = number;
    return block;
  }

  /**
   * Forgets the twins of pages that were given earlier than a time.
   *
   * @param first number of the first page
   * @param end number of the page after the last
   */
  void forget(long first, long end, long before, Taker taker) {
    lastNumber = NO_BLOCK;
    long firstBlock = first / BLOCK_PAGES;
    long endBlock = (end - 1) / BLOCK_PAGES + 1;
    if (endBlock - firstBlock <= blocks.size()) {
      for (long number = firstBlock; number < endBlock; number++) {
        Block block = blocks.get(number);
        if (block != null && forget(number, block, first, end, before, taker)) {
          blocks.remove(number);
          young.remove(number);
        }
      }
      return;
    }
    Iterator<Map.Entry<Long, Block>> entries = blocks.entrySet().iterator();
    while (entries.hasNext()) {
      Map.Entry<Long, Block> entry = entries.next();
      if (forget(entry.getKey(), entry.getValue(), first, end, before, taker)) {
        young.remove(entry.getKey());
        entries.remove();
      }
    }
  }

  /** Returns whether the block has no twins left. */
  private boolean forget(long number, Block block, long first, long end, long before, Taker taker) {
    long start = number * BLOCK_PAGES;
    int from = (int) Math.max(0, Math.min(BLOCK_PAGES, first - start));
    int to = (int) Math.max(0, Math.min(BLOCK_PAGES, end - start));
    long[] gone = new long[BLOCK_PAGES];
    int count = 0;
    for (int i = from; i < to; i++) {
      if (block.addresses[i] != 0 && block.givenAt[i] < before) {
        gone[count++] = retire(block, block.addresses[i]);
        block.addresses[i] = 0;
      }
    }
    if (count > 0) {
      block.count -= count;
      taker.give(gone);
    }
    return block.count == 0;
  }

  /**
   * Chooses the pages that give way next. If the eldest always went, a pass over an array that does
   * not fit would find none of it. So most evictions take the eldest of the young pages, and three
   * quarters stay. The others let a new working set in.
   *
   * <p>All chosen pages have twins. A page without a twin may just be read, and a thread that drops
   * it would wait for that read.
   *
   * @param mostPages the largest number of pages
   * @return in ascending order; none if no page has a twin
   */
  List<Range> victims(int mostPages) {
    boolean ofYoung = ++evictions % EVICTIONS_PER_ELDEST != 0 && young.size() > blocks.size() / 16;
    ExtentSet chosen = new ExtentSet();
    Iterator<Long> eldest = (ofYoung ? young : blocks.keySet()).iterator();
    int left = Math.min(mostPages, Math.max(1, blocks.size() / 16) * BLOCK_PAGES);
    while (left > 0 && eldest.hasNext()) {
      long first = eldest.next() * BLOCK_PAGES;
      for (long page = first; page < first + BLOCK_PAGES && left > 0; page++) {
        if (address(page) != 0) {
          chosen.add(page * PAGE, (page + 1) * PAGE);
          left--;
        }
      }
    }
    return Range.listOf(chosen);
  }
}
