package io.regionfs.memory.parts;

import static io.regionfs.memory.parts.Parts.FIRST;

import io.regionfs.memory.PartWrite.Piece;
import io.regionfs.memory.SlotLayout;
import java.util.List;

/**
 * A size that a file of several parts has had. It lets reads and overwrites below that size go to
 * their parts without asking the first one.
 *
 * <p>Before a file shrinks, all other parts are {@linkplain SizeChange#IN_DOUBT put in doubt}, and
 * they leave that state with a new epoch. So the file has not shrunk as long as a part shows the
 * epoch that it had before the size was read, and is not in doubt. Each transfer reads that word
 * anyway. A node of the former release cuts only parts that reach beyond the new size, so a part
 * vouches only for bytes that it had.
 */
public final class KnownSize {
  /** Nothing lies below it. */
  static final KnownSize NONE = new KnownSize(new long[] {SlotLayout.word(0, 0)});

  /** The size word of each part. That of the first part was read last. */
  private final long[] words;

  private KnownSize(long[] words) {
    this.words = words;
  }

  /** Asks the first part. */
  static KnownSize read(Parts parts) {
    long[] words = new long[parts.count()];
    for (int part = FIRST + 1; part < words.length; part++) {
      words[part] = parts.regions().get(part).sizeWordSeen();
    }
    long size;
    do { // another thread may have noted an older word meanwhile
      size = parts.size(FIRST);
      words[FIRST] = parts.regions().get(FIRST).sizeWordSeen();
    } while (words[FIRST] == SlotLayout.UNKNOWN || SlotLayout.sizeOf(words[FIRST]) < size);
    return new KnownSize(words);
  }

  public long bytes() {
    return SlotLayout.sizeOf(words[FIRST]);
  }

  /** Whether the file has certainly not shrunk between this reading and a later one. */
  boolean lastedUntil(KnownSize later) {
    return SlotLayout.epochOf(words[FIRST]) == SlotLayout.epochOf(later.words[FIRST]);
  }

  /** Whether the parts of pieces that were just transferred show that the file has not shrunk. */
  boolean isConfirmedBy(Parts parts, List<Piece> pieces) {
    for (Piece piece : pieces) {
      long before = words[piece.part()];
      long now = parts.regions().get(piece.part()).sizeWordSeen();
      if (!reaches(before, piece) || !reaches(now, piece)) {
        return false;
      }
      if (SlotLayout.epochOf(before) != SlotLayout.epochOf(now)) {
        return false;
      }
    }
    return true;
  }

  private static boolean reaches(long word, Piece piece) {
    return word != SlotLayout.UNKNOWN
        && !SlotLayout.isDirect(word)
        && SlotLayout.sizeOf(word) != SizeChange.IN_DOUBT
        && SlotLayout.sizeOf(word) >= piece.end();
  }
}
