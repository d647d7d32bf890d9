package io.regionfs.memory.store.slots;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.WrittenRanges.Range;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import java.io.IOException;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The tables of {@link CardTableLayout} of a home. Regions get them in turn, and share them once
 * all are in use. A mark for another region only costs a comparison, so no table is ever taken from
 * a writer. Thread-safe.
 */
public final class CardTables implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(CardTables.class);
  private static final int MOST_TABLES = 64;

  private final Fabric fabric;

  @GuardedBy("this")
  private final List<Table> tables = new ArrayList<>();

  @GuardedBy("this")
  private int turn;

  public CardTables(Fabric fabric) {
    this.fabric = fabric;
  }

  /** Null if the device takes not even one. */
  @SuppressWarnings("MustBeClosedChecker") // closed with this object
  synchronized @Nullable Table next() {
    if (tables.size() < MOST_TABLES) {
      ByteBuffer cards = ByteBuffer.allocateDirect(CardTableLayout.BYTES);
      try {
        RegisteredMemory memory =
            fabric.registerResident(
                RawMemory.addressOf(cards), CardTableLayout.BYTES, Access.REMOTE_WRITE);
        tables.add(new Table(cards, memory));
        return tables.getLast();
      } catch (IOException e) {
        LOG.debug("No further table of cards can be registered", e);
      }
    }
    return tables.isEmpty() ? null : tables.get(Math.floorMod(turn++, tables.size()));
  }

  @Override
  public synchronized void close() {
    tables.forEach(table -> table.memory.close());
  }

  /** One table, and the log of what was marked in it. */
  static final class Table {
    private final ByteBuffer cards;
    private final RegisteredMemory memory;

    @GuardedBy("this")
    private final ChangeLog marked = new ChangeLog();

    private Table(ByteBuffer cards, RegisteredMemory memory) {
      this.cards = cards;
      this.memory = memory;
    }

    CardTableLayout place() {
      return new CardTableLayout(memory.remoteAddress(), memory.remoteKey());
    }

    /** A position for {@link #passOn}, after all marks so far. */
    synchronized long position() {
      collect();
      return marked.takeCount();
    }

    /** Adds to a log what was marked since a position. Returns the new position. */
    synchronized long passOn(long position, ChangeLog log) {
      long now = position();
      List<Range> ranges = marked.since(position);
      if (ranges == null) {
        log.addUnknown();
      } else {
        ranges.forEach(range -> log.add(range.from(), range.to()));
      }
      return now;
    }

    /** Clears only the cards that it has seen, because writers set others meanwhile. */
    @GuardedBy("this")
    private void collect() {
      long address = RawMemory.addressOf(cards);
      for (int first = 0; first < CardTableLayout.BYTES; first += Long.BYTES) {
        long word = RawMemory.getLong(address + first);
        for (int card = first; word != 0; card++, word >>>= Byte.SIZE) {
          if ((word & 0xff) != 0) {
            RawMemory.putByte(address + card, (byte) 0);
            collect(card);
          }
        }
      }
      VarHandle.fullFence(); // a mark that comes after the caller has read the bytes must stay
    }

    @GuardedBy("this")
    private void collect(int card) {
      if (card == CardTableLayout.ANY) {
        marked.addUnknown();
      } else {
        marked.add(CardTableLayout.startOf(card), CardTableLayout.startOf(card + 1));
      }
    }
  }
}
