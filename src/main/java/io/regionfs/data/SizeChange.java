package io.regionfs.data;

import static io.regionfs.data.Parts.FIRST;

import io.regionfs.data.Parts.Piece;
import io.regionfs.data.Region.Turn;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One change of the size of a file that has several parts. Such changes take turns, and each takes
 * effect in one step, when the size of the first part changes.
 *
 * <p>What a part has beyond the file's size belongs to a change that has failed, or whose host has
 * died. Nobody reads these <i>leftovers</i>, and whoever has the turn frees them before the size
 * moves over them. A node of the former release extends a file without the turn. While such a node
 * lives, the bytes may be those of its write, and stay.
 */
final class SizeChange {
  /** The size of a part from before the file shrinks until the part has been cut too. */
  static final long IN_DOUBT = Region.MAX_SIZE - 1;

  private static final Logger LOG = LoggerFactory.getLogger(SizeChange.class);

  /** No attempt begins later, because others may take the turn after five seconds. */
  private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(4);

  private static final long PAGE_BYTES = 4096;

  private final Parts parts;
  private final BooleanSupplier allTakeTurns;
  private final Turn turn;
  private final long since = System.nanoTime();

  private SizeChange(Parts parts, BooleanSupplier allTakeTurns, Turn turn) {
    this.parts = parts;
    this.allTakeTurns = allTakeTurns;
    this.turn = turn;
  }

  /**
   * Carries out a change in its turn. Fails with EAGAIN if it has to be repeated.
   *
   * @param most by how many bytes a write may extend the file
   */
  static <T> T run(
      Parts parts, BooleanSupplier allTakeTurns, long most, Function<SizeChange, T> change) {
    try (Turn turn = parts.ask(FIRST, first -> first.takeTurn(most))) {
      return change.apply(new SizeChange(parts, allTakeTurns, turn));
    }
  }

  /** The size when the turn began. */
  long size() {
    return turn.size();
  }

  /** Passes through the retries of a transfer, which would wait after an EAGAIN. */
  private static final class TurnOver extends RuntimeException {}

  private void checkTurn() {
    if (System.nanoTime() - since > TURN_NANOS) {
      throw new TurnOver();
    }
  }

  /** Carries out steps that the first part cannot refuse when the turn is over. */
  private void inTime(Runnable steps) {
    try {
      checkTurn();
      AttemptGuard.runAlso(this::checkTurn, steps);
    } catch (TurnOver e) {
      throw new FsException(Errno.EAGAIN, "the turn to change the size is over", e);
    }
  }

  /**
   * Writes bytes that end beyond the size.
   *
   * @param id of an append; 0: none
   * @return as {@link Turn#commit}
   */
  long write(long offset, TransferBuffer source, int position, int length, long id) {
    long end = offset + length;
    OffsetChecks.checkWrite(offset, length);
    try {
      inTime(() -> store(offset, source, position, parts.pieces(offset, end)));
      return parts.ask(FIRST, first -> turn.commit(offset, end, id));
    } catch (PartFailure e) {
      if (e.failure().errno() == Errno.ENOSPC || e.failure().errno() == Errno.EDQUOT) {
        tryTo(() -> free(offset, end));
      }
      throw e;
    }
  }

  private void store(long offset, TransferBuffer source, int position, List<Piece> pieces) {
    if (offset > size()) {
      freeLeftovers(offset);
    }
    parts.forEach(
        pieces,
        (region, piece) -> {
          checkTurn();
          int at = position + (int) (piece.offset() - offset);
          if (piece.part() == FIRST) {
            if (offset > size() && turn instanceof DeferredTurn) {
              region.reserve(piece.offset(), piece.length()); // before the size moves over the gap
            }
            turn.fill(piece.offset(), source, at, piece.length());
          } else {
            region.write(piece.offset(), source, at, piece.length());
          }
        });
    if (offset > size()) {
      checkTurn();
      parts.change(FIRST, first -> first.extend(offset)); // clears the gap there
    }
  }

  /** Frees the leftovers of all parts that have bytes between the size and {@code end}. */
  void freeLeftovers(long end) {
    inTime(
        () -> {
          for (int part = FIRST + 1; part < parts.count(); part++) {
            if (parts.overlaps(part, size(), end)
                && parts.size(part) > size()
                && allTakeTurns.getAsBoolean()) {
              cut(part, size());
            }
          }
        });
  }

  private void cut(int part, long size) {
    checkTurn();
    parts.change(part, region -> region.truncate(size));
  }

  /** Frees the pages that a range touches, as far as they lie beyond the size. */
  void free(long offset, long rangeEnd) {
    long from = Math.max(offset / PAGE_BYTES * PAGE_BYTES, size());
    long end = (rangeEnd + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
    for (int each = 0; each < parts.count() && allTakeTurns.getAsBoolean(); each++) {
      int part = each;
      if (parts.overlaps(part, from, end)) {
        Consumer<Region> punch = at -> at.allocate(FallocateMode.PUNCH_HOLE, from, end - from);
        tryTo(() -> inTime(() -> parts.change(part, punch)));
      }
    }
  }

  /** Makes the size at least {@code end}, after all parts have got memory up to there. */
  void extendOverMemory(long offset, long end) {
    if (end > size()) {
      freeLeftovers(end);
      inTime(() -> parts.change(FIRST, first -> first.extend(end)));
    }
    for (int each = FIRST + 1; each < parts.count(); each++) {
      int part = each;
      if (parts.overlaps(part, offset, end)) { // so that a move takes the memory along
        tryTo(() -> inTime(() -> parts.change(part, region -> region.extend(end))));
      }
    }
  }

  void truncate(long size) {
    if (size > size()) {
      freeLeftovers(size);
      inTime(() -> cut(FIRST, size));
      return;
    }
    List<Integer> others =
        IntStream.range(FIRST + 1, parts.count())
            .filter(part -> parts.overlaps(part, size, Long.MAX_VALUE))
            .boxed()
            .toList();
    if (!allTakeTurns.getAsBoolean()) {
      inTime(() -> cut(FIRST, size));
      others.stream()
          .filter(part -> parts.size(part) > size)
          .forEach(part -> inTime(() -> cut(part, size)));
      return;
    }
    if (size < size()) {
      others.forEach(part -> inTime(() -> parts.change(part, region -> region.extend(IN_DOUBT))));
    }
    inTime(() -> cut(FIRST, size));
    others.forEach(part -> tryTo(() -> inTime(() -> cut(part, size))));
  }

  /** Carries out a step that only tidies up. If it fails, a later change frees the leftovers. */
  static void tryTo(Runnable step) {
    try {
      step.run();
    } catch (PartFailure e) {
      LOG.debug("part {} is not tidied up: {}", e.part(), e.failure().getMessage());
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        Thread.currentThread().interrupt();
      }
      LOG.debug("a file is not tidied up: {}", e.getMessage());
    }
  }
}
