package io.regionfs.memory.parts;

import static io.regionfs.memory.parts.Parts.FIRST;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.KernelPage;
import io.regionfs.memory.AttemptGuard;
import io.regionfs.memory.DeferredTurn;
import io.regionfs.memory.OffsetChecks;
import io.regionfs.memory.PartWrite;
import io.regionfs.memory.Region;
import io.regionfs.memory.Region.Turn;
import io.regionfs.memory.TransferBuffer;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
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
 *
 * <p>The holder renews its turn as long as it works. If it falls silent or fails, its operations
 * may still arrive, so the next holder fences them off first ({@link TurnFences}).
 *
 * <pre>
 * WAITING -> HELD     the primary of the first part gives the turn
 *         -> FENCING  it gives the turn, but an earlier one is broken
 * FENCING -> ENDED    the layout has a new version, under which the change begins again
 * HELD    -> HELD     the holder renews the turn before a step, once a second
 *         -> ENDED    a commit; or the holder gives the turn back with all its steps answered
 *         -> BROKEN   a step has failed for another reason than lack of memory; or the turn was not
 *                     renewed: the holder stops after 4 s, and the primary passes it on after 5 s
 * </pre>
 *
 * <p>The turn is the only lock, and it belongs to one file.
 */
final class SizeChange {
  /** The size of a part from before the file shrinks until the part has been cut too. */
  static final long IN_DOUBT = Region.MAX_SIZE - 1;

  private static final Logger LOG = LoggerFactory.getLogger(SizeChange.class);

  private static final long RENEWAL_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Without a renewal no attempt begins later, because others may take the turn soon. */
  private static final long TURN_NANOS = TimeUnit.SECONDS.toNanos(4);

  private final Parts parts;
  private final TurnFences fences;
  private final Turn turn;
  private volatile long renewedAt;

  /** Whether no operation of this turn or an earlier one may be on its way. */
  private volatile boolean settled;

  /** Needs a turn of its own: a commit ends this one, also if it fails. */
  private @Nullable Consumer<SizeChange> cleanUp;

  private SizeChange(Parts parts, TurnFences fences, Turn turn) {
    this.parts = parts;
    this.fences = fences;
    this.turn = turn;
    this.renewedAt = parts.environment().nanos();
  }

  /**
   * Carries out a change in its turn. Fails with EAGAIN if it has to be repeated.
   *
   * @param most by how many bytes a write may extend the file
   */
  static <T> T call(Parts parts, TurnFences fences, long most, Function<SizeChange, T> change) {
    SizeChange one = new SizeChange(parts, fences, parts.ask(FIRST, first -> first.takeTurn(most)));
    try {
      one.begin();
      return change.apply(one);
    } finally {
      one.turn.end(one.settled);
      Consumer<SizeChange> cleanUp = one.cleanUp;
      if (cleanUp != null) {
        tryTo(() -> run(parts, fences, cleanUp));
      }
    }
  }

  /** As {@link #call}, for a change that is no write and has no result. */
  static void run(Parts parts, TurnFences fences, Consumer<SizeChange> change) {
    Boolean _ =
        call(
            parts,
            fences,
            0,
            turn -> {
              change.accept(turn);
              return true;
            });
  }

  private void begin() {
    Turn.Start start = turn.start();
    long least = start.broken() ? fences.raise() : start.leastLayout();
    settled = true;
    if (least > parts.layout().version()) {
      throw fences.outdatedBy(least);
    }
  }

  /** The size when the turn began. */
  long size() {
    return turn.start().size();
  }

  /** Passes through the retries of a transfer, which would wait after an EAGAIN. */
  private static final class TurnOver extends RuntimeException {}

  private void keepTurn() {
    long now = parts.environment().nanos();
    if (now - renewedAt > RENEWAL_NANOS && turn.renew()) {
      renewedAt = now;
    } else if (now - renewedAt > TURN_NANOS) {
      throw new TurnOver();
    }
  }

  /** Carries out steps that the first part cannot refuse when the turn is over. */
  private void inTime(Runnable steps) {
    try {
      keepTurn();
      AttemptGuard.runAlso(this::keepTurn, () -> watched(steps));
    } catch (TurnOver e) {
      throw new FsException(Errno.EAGAIN, "the turn to change the size is over", e);
    }
  }

  /** Keeps changes of the size away from an operation that makes none. Returns its result. */
  boolean holdDuring(BooleanSupplier operation) {
    AtomicBoolean result = new AtomicBoolean();
    inTime(() -> result.set(operation.getAsBoolean()));
    return result.get();
  }

  /** Notes if a step fails in a way that leaves open whether it will still take effect. */
  private void watched(Runnable step) {
    try {
      step.run();
    } catch (RuntimeException e) {
      if (!lacksMemory(e)) {
        settled = false;
      }
      throw e;
    }
  }

  static boolean lacksMemory(RuntimeException e) {
    return (e instanceof PartFailure part ? part.failure() : e) instanceof FsException failure
        && (failure.errno() == Errno.ENOSPC || failure.errno() == Errno.EDQUOT);
  }

  /** To be called before the file grows over a range. */
  private void fenceUpTo(long end) {
    for (int part = FIRST + 1; part < parts.count(); part++) {
      if (parts.overlaps(part, size(), end)) {
        fences.ensure(part, turn.start().leastLayout());
      }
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
      inTime(() -> store(offset, source, position, end));
      return parts.ask(FIRST, first -> turn.commit(offset, end, id));
    } catch (PartFailure e) {
      if (lacksMemory(e)) {
        cleanUp = next -> next.free(offset, end);
      }
      throw e;
    }
  }

  private void store(long offset, TransferBuffer source, int position, long end) {
    fenceUpTo(end);
    if (offset > size()) {
      freeLeftovers(offset);
    }
    boolean leavesGap = offset > size();
    parts.forEachBatch(
        parts.pieces(offset, end),
        (region, pieces) -> {
          PartWrite write = new PartWrite(parts.layout(), pieces, source, offset - position);
          watched(() -> store(region, write, leavesGap));
        });
    if (leavesGap) {
      keepTurn();
      parts.change(FIRST, first -> first.extend(offset)); // clears the gap there
    }
  }

  private void store(Region part, PartWrite write, boolean leavesGap) {
    keepTurn();
    if (write.part() != FIRST) {
      part.writePieces(write);
      return;
    }
    if (leavesGap && turn instanceof DeferredTurn) { // before the size moves over the gap
      write.pieces().forEach(piece -> part.reserve(piece.offset(), piece.length()));
    }
    turn.fill(write);
  }

  /** Frees the leftovers of all parts that have bytes between the size and {@code end}. */
  void freeLeftovers(long end) {
    inTime(() -> {
      fenceUpTo(end);
      for (int part = FIRST + 1; part < parts.count(); part++) {
        if (parts.overlaps(part, size(), end) && parts.size(part) > size()) {
          cut(part, size());
        }
      }
    });
  }

  private void cut(int part, long size) {
    keepTurn();
    parts.change(part, region -> region.truncate(size));
  }

  /** Frees the pages that a range touches, as far as they lie beyond the size. */
  void free(long offset, long rangeEnd) {
    long from = Math.max(offset / KernelPage.BYTES * KernelPage.BYTES, size());
    long end = (rangeEnd + KernelPage.BYTES - 1) / KernelPage.BYTES * KernelPage.BYTES;
    for (int each = 0; each < parts.count(); each++) {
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
