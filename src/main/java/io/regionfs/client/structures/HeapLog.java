package io.regionfs.client.structures;

import java.nio.ByteBuffer;

/**
 * The changes of one operation on a heap: words and their new values. They are written to the heap
 * before any of them is made. If the program ends meanwhile, the next one finds the log and makes
 * all of them. A log that was not written as a whole is ignored, and then none was made.
 *
 * <pre>
 *  0  count   0: there is no log
 *  8  hash    XXH64 of the entries, with the count as seed
 * 16  entries: offset, value
 * </pre>
 */
final class HeapLog {
  /** As many as fit in one batch, with the log itself, its end and that of the lock. */
  static final int MOST = 11;

  private static final int HASH = Long.BYTES;
  private static final int ENTRIES = HASH + Long.BYTES;
  private static final int ENTRY_BYTES = 2 * Long.BYTES;
  static final int BYTES = ENTRIES + MOST * ENTRY_BYTES;

  private final ByteBuffer bytes;
  private final int position;
  private int count;

  /**
   * @param position where in the buffer the log is
   */
  HeapLog(ByteBuffer bytes, int position) {
    this.bytes = bytes;
    this.position = position;
  }

  void clear() {
    count = 0;
  }

  void put(long offset, long value) {
    if (count == MOST) {
      throw new IllegalStateException("too many changes");
    }
    bytes.putLong(entry(count), offset);
    bytes.putLong(entry(count) + Long.BYTES, value);
    count++;
  }

  private int entry(int i) {
    return position + ENTRIES + i * ENTRY_BYTES;
  }

  /** Finds out how many changes the buffer has. False if it has no whole log. */
  boolean load() {
    long found = bytes.getLong(position);
    count = found > 0 && found <= MOST ? (int) found : 0;
    return count > 0 && bytes.getLong(position + HASH) == hash();
  }

  private long hash() {
    return XxHash64.of(bytes, position + ENTRIES, count * ENTRY_BYTES, count);
  }

  /** Adds steps that write the log, make the changes and remove the log. */
  void addTo(OrderedBatch batch) {
    bytes.putLong(position, count);
    bytes.putLong(position + HASH, hash());
    batch.write(HeapLayout.LOG, position, ENTRIES + count * ENTRY_BYTES);
    for (int i = 0; i < count; i++) {
      batch.writeWord(bytes.getLong(entry(i)), bytes.getLong(entry(i) + Long.BYTES));
    }
    batch.writeWord(HeapLayout.LOG, 0);
  }
}
