package io.regionfs.client.structures;

import static io.regionfs.client.structures.HeapLayout.BLOCK_HEADER;
import static io.regionfs.client.structures.HeapLayout.END;
import static io.regionfs.client.structures.HeapLayout.FREE_LISTS;
import static io.regionfs.client.structures.HeapLayout.HEADER_BYTES;
import static io.regionfs.client.structures.HeapLayout.NEXT;
import static io.regionfs.client.structures.HeapLayout.OWNER;
import static io.regionfs.client.structures.HeapLayout.PREVIOUS;
import static io.regionfs.client.structures.HeapLayout.SIZE;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/**
 * The operations of a heap, for one program. Each one takes the heap's lock, reads what it needs,
 * and makes its changes with a {@link HeapLog} in one batch, whose last step frees the lock.
 * Whoever takes the lock first completes what a crashed program has begun.
 */
public final class HeapAccess implements AutoCloseable {
  /** Where things are in the buffer: the heap's header, a pointer, two blocks' headers, the log. */
  private static final int POINTER_AT = HEADER_BYTES;

  private static final int BLOCK_AT = POINTER_AT + Long.BYTES;
  private static final int OTHER_AT = BLOCK_AT + BLOCK_HEADER;
  private static final int LOG_AT = OTHER_AT + BLOCK_HEADER;
  public static final int BUFFER_BYTES = LOG_AT + HeapLog.BYTES;

  private static final long NONE = 0;

  private final OrderedBatch batch;
  private final SizeSource size;
  private final WordLock lock;
  private final ByteBuffer bytes;
  private final HeapLog changes;
  private final HeapLog found;
  private long user;
  private boolean closed;

  /** Tells how large the region is now. */
  @FunctionalInterface
  public interface SizeSource {
    long size() throws IOException;
  }

  /** Closes the steps with itself. */
  public HeapAccess(OrderedBatch batch, SizeSource size, LockClock clock) {
    this.batch = batch;
    this.size = size;
    this.lock = new WordLock(batch, clock);
    this.bytes = batch.bytes();
    this.changes = new HeapLog(bytes, LOG_AT);
    this.found = new HeapLog(bytes, HeapLayout.LOG);
  }

  /** Makes the heap if there is none, and frees what an earlier program of this name has left. */
  public void enter(String program) throws IOException {
    byte[] name = program.getBytes(StandardCharsets.UTF_8);
    ByteBuffer text = ByteBuffer.wrap(name).order(ByteOrder.LITTLE_ENDIAN);
    long id = XxHash64.of(text, 0, name.length, 0) | 1;
    begin(NONE, NONE);
    if (header(HeapLayout.MAGIC) != HeapLayout.MAGIC_VALUE) {
      if (!isEmpty()) {
        lock.release();
        throw new FsException(Errno.EINVAL, "the region contains something else than a heap");
      }
      changes.put(HeapLayout.MAGIC, HeapLayout.MAGIC_VALUE);
      changes.put(END, HeapLayout.FIRST_END);
    }
    user = find(id);
    if (user == 0) {
      user = find(0);
      if (user == 0) {
        lock.release();
        throw new FsException(
            Errno.EINVAL, HeapLayout.MOST_USERS + " programs use the heap already");
      }
      changes.put(HeapLayout.userName(user), id);
    }
    commit();
    freeAll();
  }

  /** Whether there is nothing. A crash while the heap was made may have left a part of a log. */
  private boolean isEmpty() {
    for (int at = 0; at < HEADER_BYTES; at += Long.BYTES) {
      boolean isIgnored = at == HeapLayout.LOCK || (at >= HeapLayout.LOG && at < FREE_LISTS);
      if (!isIgnored && header(at) != 0) {
        return false;
      }
    }
    return true;
  }

  private long find(long id) {
    for (long number = 1; number <= HeapLayout.MOST_USERS; number++) {
      if (header(HeapLayout.userName(number)) == id) {
        return number;
      }
    }
    return 0;
  }

  private void freeAll() throws IOException {
    while (true) {
      begin(NONE, NONE);
      long block = header(HeapLayout.userList(user));
      if (block == NONE) {
        lock.release();
        return;
      }
      readBlock(block, BLOCK_AT);
      takeFromList();
      putToFree(block, BLOCK_AT);
      commit();
    }
  }

  public long allocate(long wanted) throws IOException {
    long limit = size.size();
    if (wanted > limit) {
      throw noSpace(wanted);
    }
    int sizeClass = HeapLayout.classFor(wanted);
    long blockBytes = HeapLayout.bytesOf(sizeClass);
    begin(NONE, NONE);
    long block = header(HeapLayout.freeList(sizeClass));
    long end = header(END);
    if (block == NONE && blockBytes <= limit - end) {
      block = end + BLOCK_HEADER;
      changes.put(END, end + blockBytes);
      changes.put(block + SIZE, HeapLayout.markedSize(blockBytes));
    } else {
      for (; block == NONE && sizeClass < HeapLayout.CLASSES; sizeClass++) {
        block = header(HeapLayout.freeList(sizeClass));
      }
      if (block == NONE) {
        lock.release();
        throw noSpace(wanted);
      }
      readBlock(block, BLOCK_AT);
      changes.put(HeapLayout.freeList(classOf(BLOCK_AT)), field(BLOCK_AT, NEXT));
    }
    long first = header(HeapLayout.userList(user));
    changes.put(block + OWNER, user);
    changes.put(block + NEXT, first);
    changes.put(block + PREVIOUS, NONE);
    changes.put(HeapLayout.userList(user), block);
    if (first != NONE) {
      changes.put(first + PREVIOUS, block);
    }
    commit();
    return block;
  }

  private static FsException noSpace(long wanted) {
    return new FsException(Errno.ENOSPC, "the heap has no free block for " + wanted + " bytes");
  }

  public void store(long pointer, long block) throws IOException {
    begin(pointer, block);
    long before = bytes.getLong(POINTER_AT);
    if (block != NONE) {
      requireOwn(block);
      takeFromList();
      changes.put(block + OWNER, HeapLayout.STORED);
    }
    if (before != NONE) {
      if (before < HeapLayout.FIRST_END || before % HeapLayout.GRAIN != 0) {
        refuse("there is no pointer at " + pointer);
      }
      readBlock(before, OTHER_AT);
      if (!isBlock(OTHER_AT) || field(OTHER_AT, OWNER) != HeapLayout.STORED) {
        refuse("the pointer at " + pointer + " leads to no stored block");
      }
      putToFree(before, OTHER_AT);
    }
    changes.put(pointer, block);
    commit();
  }

  public void free(long block) throws IOException {
    begin(NONE, block);
    requireOwn(block);
    takeFromList();
    putToFree(block, BLOCK_AT);
    commit();
  }

  /** Removes the block whose header has been read from the list of this program. */
  private void takeFromList() {
    long next = field(BLOCK_AT, NEXT);
    long previous = field(BLOCK_AT, PREVIOUS);
    changes.put(previous == NONE ? HeapLayout.userList(user) : previous + NEXT, next);
    if (next != NONE) {
      changes.put(next + PREVIOUS, previous);
    }
  }

  private void putToFree(long block, int at) {
    int list = HeapLayout.freeList(classOf(at));
    changes.put(block + OWNER, HeapLayout.FREE);
    changes.put(block + NEXT, header(list));
    changes.put(list, block);
  }

  /** Takes the lock, completes what another program has begun, and reads. */
  private void begin(long pointer, long block) throws IOException {
    if (closed) {
      throw new IllegalStateException("the heap is closed");
    }
    if (block != NONE && (block < HeapLayout.FIRST_END || block % HeapLayout.GRAIN != 0)) {
      throw new IllegalArgumentException("not a block: " + block);
    }
    changes.clear();
    while (true) {
      lock.acquire(
          HeapLayout.LOCK,
          reads -> {
            reads.read(0, 0, HEADER_BYTES);
            if (pointer != NONE) {
              reads.read(pointer, POINTER_AT, Long.BYTES);
            }
            if (block != NONE) {
              reads.read(block - BLOCK_HEADER, BLOCK_AT, BLOCK_HEADER);
            }
          });
      if (!found.load()) {
        return;
      }
      lock.release(found::addTo);
    }
  }

  private void commit() throws IOException {
    lock.release(changes::addTo);
  }

  private void readBlock(long block, int at) throws IOException {
    lock.run(reads -> reads.read(block - BLOCK_HEADER, at, BLOCK_HEADER));
  }

  private void requireOwn(long block) throws IOException {
    if (!isBlock(BLOCK_AT) || field(BLOCK_AT, OWNER) != user) {
      refuse("this program has not allocated the block " + block + ", or has stored it");
    }
  }

  private void refuse(String reason) throws IOException {
    lock.release();
    throw new IllegalArgumentException(reason);
  }

  private long header(int word) {
    return bytes.getLong(word);
  }

  private boolean isBlock(int at) {
    return HeapLayout.isBlock(field(at, SIZE));
  }

  private int classOf(int at) {
    return HeapLayout.classOf(field(at, SIZE));
  }

  private long field(int at, int field) {
    return bytes.getLong(at + BLOCK_HEADER + field);
  }

  /** Frees the blocks of this program and leaves its place to another one. */
  @Override
  public void close() throws IOException {
    if (closed) {
      return;
    }
    try {
      freeAll();
      begin(NONE, NONE);
      changes.put(HeapLayout.userName(user), 0);
      commit();
    } finally {
      closed = true;
      batch.close();
    }
  }
}
