package io.regionfs.simulation;

import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.BitSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.locks.Lock;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** Stands for the kernel of a node, with a shared mapping of one open file. */
final class MappedPages implements FileSystem.ForgetListener {
  static final int PAGE = KernelPage.BYTES;

  private OpenFile file;
  private final TransferBuffer buffer;
  private final Lock lock;
  private final Map<Long, byte[]> pages = new TreeMap<>();
  private final Set<Long> dirty = new TreeSet<>();

  int faults;

  /** How often the node has had pages written back or dropped. */
  int orders;

  /** Whether the node can have pages written back without dropping them. */
  boolean keepsPages = true;

  /** Runs at the start of each write-back. */
  Runnable beforeWriteBack = () -> {};

  /** What a write-back throws. */
  @Nullable FsException failure;

  /** Makes the request that writes back the page at an offset. */
  BiConsumer<Long, Runnable> requests = (start, request) -> request.run();

  @SuppressWarnings("MustBeClosedChecker") // closed with the process
  MappedPages(SimulatedCluster cluster, NodeHost.Node node, OpenFile file) {
    this.file = file;
    this.lock = cluster.environment().newLock();
    this.buffer = node.process().lifetimes.add("page", node.files().newBuffer(PAGE));
    node.files().onForget(this);
  }

  long load(long offset) {
    long[] word = {0};
    locked(() -> word[0] = page(offset).getLong((int) (offset % PAGE)));
    return word[0];
  }

  void store(long offset, long word) {
    locked(() -> {
      page(offset).putLong((int) (offset % PAGE), word);
      dirty.add(offset - offset % PAGE);
    });
  }

  private ByteBuffer page(long offset) {
    byte[] bytes = pages.computeIfAbsent(offset - offset % PAGE, this::fault);
    return ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder());
  }

  private byte[] fault(long start) {
    faults++;
    byte[] bytes = new byte[PAGE];
    file.readPages(
        start, PAGE, buffer, (address, count) -> RawMemory.get(address, bytes, 0, count));
    return bytes;
  }

  private void writeBack(long start, byte[] bytes) {
    if (dirty.remove(start)) {
      RawMemory.put(buffer.address(), bytes, 0, PAGE);
      requests.accept(start, () -> file.writePages(start, buffer, 0, PAGE));
    }
  }

  @Override
  public int retrieve(InodeId inode, long offset, int length, ReadSink sink) {
    byte[] page = pages.get(offset);
    long copy = RawMemory.allocate(length);
    int count = 0;
    for (; page != null && count < length; page = pages.get(offset + count)) {
      RawMemory.put(copy + count, page, 0, PAGE);
      count += PAGE;
    }
    sink.accept(copy, count);
    RawMemory.free(copy);
    return count;
  }

  /** Of the file's first pages, those that the kernel does not have. */
  BitSet absentOf(int count) {
    BitSet absent = new BitSet();
    absent.set(0, count);
    locked(() -> pages.keySet().forEach(start -> absent.clear((int) (start / PAGE))));
    return absent;
  }

  /** Faults and write-backs use this descriptor from now on. */
  void use(OpenFile opened) {
    file = opened;
  }

  @Override
  public boolean tryWriteBack(InodeId inode) {
    if (failure != null) {
      throw failure;
    }
    if (keepsPages) {
      orders++;
      beforeWriteBack.run();
      locked(() -> pages.forEach(this::writeBack));
    }
    return keepsPages;
  }

  @Override
  public void dropPages(InodeId inode, long offset, long length) {
    orders++;
    locked(() -> {
      for (Map.Entry<Long, byte[]> page : new TreeMap<>(pages).entrySet()) {
        if (page.getKey() >= offset && page.getKey() - offset < length) {
          writeBack(page.getKey(), page.getValue());
          pages.remove(page.getKey());
        }
      }
    });
  }

  private void locked(Runnable work) {
    lock.lock();
    try {
      work.run();
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void forget(InodeId inode) {}

  @Override
  public void forgetAll() {}
}
