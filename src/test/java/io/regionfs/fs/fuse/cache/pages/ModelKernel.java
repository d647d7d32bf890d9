package io.regionfs.fs.fuse.cache.pages;

import static io.regionfs.fs.fuse.cache.pages.KernelFile.ANY;
import static io.regionfs.fs.fuse.cache.pages.PageRequest.PAGE;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/**
 * The page cache of one FUSE inode, after fs/fuse and mm/filemap.c. Comments name the functions.
 *
 * <p>Threads are preempted between any two steps, with the exceptions of decision 60: a reader
 * between finding its pages and copying them, and a cached write between changing a page and the
 * start of its request's handler, unless it has to wait.
 */
final class ModelKernel {
  enum Release {
    /** Writes back a copy of a page, and drops the page without waiting for that. */
    LINUX_5_15,
    /** The same, but a direct write first writes back and drops its pages. */
    LINUX_6_8,
    /** Zeroes beyond the size in each write-back, and from the old size on when a file grows. */
    LINUX_7_3
  }

  /** Of the answer to GETATTR or LOOKUP. */
  record Attributes(long size, long mtime) {}

  /** A program gets an error from read(2), or SIGBUS. */
  static final class ReadFailure extends RuntimeException {
    ReadFailure(long offset) {
      super("a program cannot get the page at " + offset);
    }
  }

  private static final int MAX_WRITE_PAGES = 2;

  /** The handlers of requests. Each calls its last parameter to answer. */
  interface Node {
    void getattr(int thread, boolean forRead, Consumer<Attributes> answer);

    /** The answer is empty for an error. */
    void read(PageRequest read, Consumer<Optional<byte[]>> answer);

    void writeBack(long offset, byte[] bytes);
  }

  private static final class Page {
    final byte[] bytes = new byte[PAGE];
    final long start;
    boolean locked;
    boolean upToDate;
    boolean dirty;

    Page(long start) {
      this.start = start;
    }
  }

  private final Interleaving threads;
  private final Release release;
  private final boolean recent;
  private final Node node;
  private final TreeMap<Long, Page> pages = new TreeMap<>();
  private final Set<Long> inWriteBack = new HashSet<>();
  private long version;
  private long mtime;
  private long requests;
  private int writesSent;
  private boolean inodeLocked;
  private boolean unstable;
  private boolean noWrite;
  long size;

  ModelKernel(Interleaving threads, Release release, Node node, long size) {
    this.threads = threads;
    this.release = release;
    this.recent = release == Release.LINUX_7_3;
    this.node = node;
    this.size = size;
  }

  private <V> V request(String name, Consumer<Consumer<V>> handler) {
    CompletableFuture<V> answer = new CompletableFuture<>();
    threads.start(name, () -> handler.accept(answer::complete));
    threads.sleepUntil(answer::isDone);
    threads.preempt();
    return answer.join();
  }

  private void setSize(long now) {
    threads.note("size " + size + " -> " + now);
    size = now;
    version++;
  }

  void discardAnswers() {
    version++;
  }

  long stat(boolean forRead) {
    int self = threads.self();
    return getattr(answer -> node.getattr(self, forRead, answer));
  }

  /** fuse_dentry_revalidate. Returns the size that the kernel has afterwards. */
  long lookup() {
    int self = threads.self();
    long asked = version;
    changeAttributes(request("lookup", answer -> node.getattr(self, false, answer)), asked);
    return size;
  }

  /** fuse_do_getattr. */
  @CanIgnoreReturnValue
  long getattr(Consumer<Consumer<Attributes>> handler) {
    long asked = version;
    Attributes answer = request("getattr", handler);
    changeAttributes(answer, asked);
    return answer.size;
  }

  /** fuse_change_attributes, with auto_inval_data. Each answer that is taken raises the version. */
  private void changeAttributes(Attributes answer, long asked) {
    if (version != asked || unstable) {
      return;
    }
    Attributes old = new Attributes(size, mtime);
    setSize(answer.size);
    mtime = answer.mtime;
    if (answer.size != old.size) {
      truncate(answer.size, ANY);
    }
    if (!answer.equals(old)) {
      invalidate(0, ANY);
    }
  }

  /** fuse_do_setattr. */
  void setattr(boolean truncates, Consumer<Consumer<Long>> handler) {
    lockInode();
    noWrite = truncates;
    threads.block(() -> !truncates || writesSent == 0);
    unstable = truncates;
    long answer = request("setattr", handler);
    long old = size;
    setSize(answer);
    noWrite = false;
    if (answer != old) {
      zeroGap(old, answer);
      truncate(answer, ANY);
      invalidate(0, ANY);
    }
    unlockInode();
  }

  /** fuse_open with O_TRUNC, and the fuse_do_setattr that follows without a request. */
  void openEmpty(Consumer<Consumer<Long>> handler) {
    setSize(request("open", handler));
    truncate(0, ANY);
    lockInode();
    size = 0;
    truncate(0, ANY);
    unlockInode();
  }

  /** fuse_direct_write_iter or fuse_file_fallocate. The handler answers with the end. */
  void extend(boolean allocates, BiConsumer<Long, Consumer<Long>> handlerAtSize) {
    lockInode();
    unstable = allocates;
    long seen = size;
    if (!allocates && release != Release.LINUX_5_15) {
      invalidate(seen, ANY); // fuse_direct_io, with direct_io_allow_mmap
    }
    long end = this.<Long>request("extend", answer -> handlerAtSize.accept(seen, answer));
    if (allocates) {
      zeroGap(size, end);
    } else if (recent) {
      invalidate(seen, end);
    }
    setSize(Math.max(size, end));
    unlockInode();
  }

  /** fuse_perform_write. The size changes only after the last request. */
  void write(
      long offset,
      byte[] bytes,
      Consumer<PageRequest> arrival,
      BiConsumer<PageRequest, Consumer<Long>> handler) {
    lockInode();
    zeroGap(size, offset);
    unstable = size < offset + bytes.length;
    long at = offset;
    while (at < offset + bytes.length) {
      at =
          writePages(
              at, Arrays.copyOfRange(bytes, (int) (at - offset), bytes.length), arrival, handler);
      threads.preempt();
    }
    setSize(Math.max(size, at));
    unlockInode();
  }

  /** fuse_fill_write_pages, fuse_send_write_pages: one request. Returns where it has ended. */
  private long writePages(
      long offset,
      byte[] bytes,
      Consumer<PageRequest> arrival,
      BiConsumer<PageRequest, Consumer<Long>> handler) {
    List<Page> filled = new ArrayList<>();
    int count = 0;
    Page last;
    do {
      last = lock((offset + count) & -PAGE);
      int from = inPage(last, offset + count);
      int part = Math.min(PAGE - from, bytes.length - count);
      System.arraycopy(bytes, count, last.bytes, from, part);
      threads.note("copy to " + (offset + count));
      count += part;
      last.upToDate |= part == PAGE;
      last.locked = !last.upToDate;
      filled.add(last);
    } while (!last.locked && count < bytes.length && filled.size() < MAX_WRITE_PAGES);
    boolean held = last.locked;
    filled.forEach(page -> threads.block(() -> !inWriteBack.contains(page.start)));
    PageRequest write = new PageRequest(offset, count, threads.self(), ++requests);
    arrival.accept(write);
    long end = this.<Long>request("write", answer -> handler.accept(write, answer));
    last.locked &= !held;
    return end;
  }

  /**
   * fuse_perform_write of one byte behind the size, within a last page that is up to date. The node
   * gets what that page has when it reads the request, and answers whether it has taken it.
   */
  boolean extendLastPage(byte value, BiConsumer<Received, Consumer<Boolean>> handler) {
    lockInode();
    long offset = size;
    Page page = lock(offset & -PAGE);
    page.bytes[inPage(page, offset)] = value;
    page.locked = false;
    unstable = true;
    threads.preempt();
    threads.block(() -> !inWriteBack.contains(page.start));
    PageRequest write = new PageRequest(offset, 1, threads.self(), ++requests);
    boolean taken =
        this.<Boolean>request(
            "write",
            answer ->
                handler.accept(new Received(write, page.bytes[inPage(page, offset)]), answer));
    setSize(taken ? offset + 1 : size);
    unlockInode();
    return taken;
  }

  record Received(PageRequest write, byte value) {}

  /** fuse_fsync, which sends its request under the lock of the inode. */
  void fsync(Runnable handler) {
    lockInode();
    sync();
    handler.run();
    unlockInode();
  }

  /** fuse_notify_store, whose copy fails. */
  void store(long end) {
    threads.preempt();
    if (end > size) {
      setSize(end);
    }
    if (end > 0) {
      lock((end - 1) & -PAGE).locked = false;
    }
    threads.preempt();
  }

  /** filemap_read. The reader keeps its earlier pages while it waits for a later one. */
  byte[] read() {
    var _ = stat(true);
    ByteArrayOutputStream copied = new ByteArrayOutputStream();
    while (copied.size() < size && copied.size() % PAGE == 0) {
      Page page = pages.get((long) copied.size());
      if (page == null || !page.upToDate) {
        fetch(copied.size());
        continue;
      }
      Page next = pages.get(page.start + PAGE);
      if (next != null && !next.upToDate) {
        fetch(next.start);
      }
      copied.write(page.bytes, 0, (int) Math.max(0, Math.min(PAGE, size - page.start)));
    }
    return copied.toByteArray();
  }

  /** filemap_fault, fuse_page_mkwrite. Stores only if the mapping shows the expected byte. */
  boolean storeMapped(long offset, IntSupplier expected, int value) {
    while (offset < size) {
      Page page = pages.get(offset & -PAGE);
      if (page == null || !page.upToDate) {
        fetch(offset & -PAGE);
      } else if (page.locked || inWriteBack.contains(page.start)) {
        threads.block(() -> !page.locked && !inWriteBack.contains(page.start));
      } else {
        boolean found = page.bytes[(int) (offset % PAGE)] == expected.getAsInt();
        if (found) {
          page.bytes[(int) (offset % PAGE)] = (byte) value;
          page.dirty = true;
        }
        return found;
      }
    }
    return false;
  }

  /** fuse_readahead for missing pages, which hides a failure. Otherwise fuse_read_folio. */
  private void fetch(long start) {
    boolean ahead =
        !pages.containsKey(start) && !pages.containsKey(start + PAGE) && start + PAGE < size;
    Page known = pages.get(start);
    if (known != null && known.locked) {
      threads.block(() -> !known.locked);
      return;
    }
    List<Page> batch = ahead ? List.of(lock(start), lock(start + PAGE)) : List.of(lock(start));
    threads.block(() -> batch.stream().noneMatch(page -> inWriteBack.contains(page.start)));
    long asked = version;
    PageRequest read = new PageRequest(start, batch.size() * PAGE, threads.self(), ++requests);
    Optional<byte[]> answer = request("read", reply -> node.read(read, reply));
    for (Page page : batch) {
      answer.ifPresent(bytes ->
          System.arraycopy(
              Arrays.copyOf(bytes, read.length()),
              (int) (page.start - start),
              page.bytes,
              0,
              PAGE));
      page.upToDate = answer.isPresent();
      page.locked = false;
    }
    long end = start + answer.map(bytes -> bytes.length).orElse(read.length());
    threads.note("read " + start + (answer.isPresent() ? " to " + end : " fails"));
    if (end < Math.min(size, read.end()) && version == asked && !unstable) {
      setSize(end); // fuse_short_read
    }
    if (answer.isEmpty() && known != null) {
      throw new ReadFailure(start);
    }
    if (answer.isEmpty()) {
      threads.preempt();
    }
  }

  /** A copy of each page that a mapping would show without a request, by its offset. */
  Map<Long, byte[]> mapped() {
    Map<Long, byte[]> shown = new TreeMap<>();
    pages.values().stream()
        .filter(page -> page.upToDate)
        .forEach(page -> shown.put(page.start, page.bytes.clone()));
    return shown;
  }

  /** A load from a mapping. */
  void touch(long offset) {
    while (offset < size && !mapped().containsKey(offset & -PAGE)) {
      fetch(offset & -PAGE);
    }
  }

  void awaitWriteBacks() {
    threads.block(inWriteBack::isEmpty);
  }

  /** fuse_writepages. */
  void sync() {
    forEachLocked(0, ANY, this::writeBack);
    awaitWriteBacks();
  }

  private void writeBack(Page page) {
    if (!page.dirty) {
      return;
    }
    threads.block(() -> !inWriteBack.contains(page.start));
    page.dirty = false;
    long seen = size;
    threads.preempt();
    if (recent) {
      zero(page, seen, ANY); // iomap_writeback_handle_eof
    }
    byte[] source = recent ? page.bytes : page.bytes.clone();
    inWriteBack.add(page.start);
    threads.start(
        "write-back",
        () -> {
          threads.block(() -> !noWrite);
          writesSent++;
          node.writeBack(page.start, Arrays.copyOf(source, inPage(page, size)));
          writesSent--;
          inWriteBack.remove(page.start);
        });
  }

  /** invalidate_inode_pages2_range, fuse_launder_folio. */
  void invalidate(long from, long to) {
    forEachLocked(
        from,
        to,
        page -> {
          if (page.dirty) {
            writeBack(page);
            threads.block(() -> !inWriteBack.contains(page.start));
          }
          threads.note("drop " + page.start);
          pages.remove(page.start);
        });
    threads.preempt();
  }

  private void zeroGap(long from, long to) {
    if (recent && from < to) {
      truncate(from, to);
    }
  }

  /** truncate_pagecache_range. */
  private void truncate(long from, long to) {
    forEachLocked(
        from,
        to,
        page -> {
          if (from <= page.start && page.start + PAGE <= to) {
            threads.note("discard " + page.start);
            pages.remove(page.start);
          } else {
            zero(page, from, to);
          }
        });
  }

  private void zero(Page page, long from, long to) {
    threads.note("zero page " + page.start + " from " + from);
    Arrays.fill(page.bytes, inPage(page, from), inPage(page, to), (byte) 0);
  }

  private static int inPage(Page page, long offset) {
    return (int) Math.max(0, Math.min(PAGE, offset - page.start));
  }

  private void forEachLocked(long from, long to, Consumer<Page> action) {
    threads.preempt();
    for (Page page : List.copyOf(pages.subMap(from & -PAGE, to).values())) {
      threads.block(() -> !page.locked);
      if (page.equals(pages.get(page.start))) {
        page.locked = true;
        threads.block(() -> !recent || !inWriteBack.contains(page.start));
        action.accept(page);
        page.locked = false;
      }
    }
  }

  private Page lock(long start) {
    threads.block(() -> !pages.containsKey(start) || !pages.get(start).locked);
    Page page = pages.computeIfAbsent(start, Page::new);
    page.locked = true;
    return page;
  }

  private void lockInode() {
    threads.block(() -> !inodeLocked);
    inodeLocked = true;
  }

  private void unlockInode() {
    unstable = false;
    inodeLocked = false;
  }
}
