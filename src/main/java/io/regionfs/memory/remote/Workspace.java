package io.regionfs.memory.remote;

import io.regionfs.memory.CardTableLayout;
import io.regionfs.net.verbs.Batch;
import java.nio.ByteBuffer;

/**
 * What one transfer needs in addition to its data.
 *
 * @param address of {@link #BYTES} of registered memory
 * @param marks the address of {@link CardTableLayout#MOST_AT_ONCE} bytes that are not 0, which
 *     nobody changes
 * @param key the local key of that memory
 * @param owner keeps that memory from being freed
 */
record Workspace(Batch batch, long address, long marks, int key, ByteBuffer owner) {
  static final int BYTES = 128;

  /**
   * Adds one write to the batch, which sets the cards of a range that is not empty.
   *
   * @param followsMark whether the operation before is a mark too. Marks follow their data, but
   *     need no order among themselves
   */
  void mark(CardTableLayout cards, long from, long to, boolean followsMark) {
    int count = CardTableLayout.at(to - 1) - CardTableLayout.at(from) + 1;
    boolean fits = count <= CardTableLayout.MOST_AT_ONCE;
    long first = cards.address() + (fits ? CardTableLayout.at(from) : CardTableLayout.ANY);
    int length = fits ? count : 1;
    if (followsMark) {
      batch.writePart(marks, key, first, cards.key(), length);
    } else {
      batch.write(marks, key, first, cards.key(), length);
    }
  }
}
