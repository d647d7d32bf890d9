package io.regionfs.base.restart;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.AppendIds;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.UnknownAppendException;
import io.regionfs.base.restart.RecordTable.Header;
import io.regionfs.base.restart.RecordTable.Kind;
import io.regionfs.base.threads.Environment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The last append of each lane ({@link AppendIds}) to the regions of this home. So an append is
 * made once, whether its sender or this home is restarted before the answer, or this home is killed
 * and mounted again. The callers have the region's turn to append. The change of a word takes a
 * lane as an append does, and is made once in the same way. Safe for use by many threads.
 */
public final class AppendRecords {
  private static final Logger LOG = LoggerFactory.getLogger(AppendRecords.class);

  /** The offset of an append that was not made. */
  public static final long NOT_MADE = -1;

  private static final int MOST_LANES = 16_384;

  /** The fields of a record. */
  private static final int ID = 0;

  private static final int INODE = 1;
  private static final int STATE = 2;
  private static final int OFFSET = 3;
  private static final int END = 4;

  /** When it began, by {@link Environment#nanos}. */
  private static final int TIME = 5;

  /** Of a word's change: the old word, the new one, and where it is or {@link #ANY_END}. */
  private static final int OLD_WORD = OFFSET;

  private static final int NEW_WORD = END;
  private static final int PLACE = 6;

  /** In progress at the size {@link #OFFSET}. It moves the size to {@link #END} in one step. */
  private static final long BEGUN = 0;

  private static final long MADE = 1;

  /** It has failed, but the size has moved. The backups know it if this process repeats it. */
  private static final long DOUBTFUL = 2;

  private static final long UNKNOWN = 3;

  /** The states of a word's change. Its record has an {@link #OLD_WORD} in place of an offset. */
  private static final long WORD_BEGUN = 4;

  private static final long WORD_CHANGED = 5;
  private static final long WORD_UNKNOWN = 6;

  /** The {@link #END} if the kernel may append too, so that the size proves nothing. */
  private static final long ANY_END = -1;

  private final Environment environment;
  private final RecordTable table;

  /** The slots by lane, the oldest first. */
  @GuardedBy("this")
  private final Map<Long, Integer> lanes = new LinkedHashMap<>();

  /** The ids of the appends between {@link #begin} and their end. */
  @GuardedBy("this")
  private final Set<Long> inProgress = new HashSet<>();

  /** Null unless appends are paused. */
  @GuardedBy("this")
  private @Nullable Pause pause;

  /**
   * @param quiet completes when no append is in progress
   * @param over completes at {@link #goOn}
   */
  private record Pause(CompletableFuture<Void> quiet, CompletableFuture<Void> over) {}

  AppendRecords(Environment environment, RecordTable table) {
    this.environment = environment;
    this.table = table;
    table.all(Kind.APPEND).forEach(slot -> lanes.put(AppendIds.laneOf(table.get(slot, ID)), slot));
  }

  /**
   * Opens the records that earlier mounts have left in a file, or makes the file.
   *
   * @param mount has the records of older releases, and the new ones if there is no room for a file
   */
  static RecordTable tableIn(Environment environment, Path file, RecordTable mount) {
    try {
      if (Files.exists(file)) {
        return RecordTable.open(file);
      }
    } catch (IOException e) {
      LOG.warn("Appends that an earlier process has not answered fail: {}", e.getMessage());
    }
    RecordTable table = RecordTable.inMemory();
    table.set(Header.CREATED, mount.get(Header.CREATED));
    for (int slot : mount.all(Kind.APPEND)) {
      long[] fields = new long[PLACE + 1];
      Arrays.setAll(fields, field -> field == TIME ? environment.nanos() : mount.get(slot, field));
      var _ = table.add(Kind.APPEND, fields);
    }
    try {
      table.keepIn(file);
    } catch (IOException e) {
      LOG.warn(
          "If this daemon is killed, appends that it has not answered fail: {}", e.getMessage());
      table.close();
      return mount;
    }
    mount.all(Kind.APPEND).forEach(mount::remove);
    return table;
  }

  /**
   * An append or the change of a word.
   *
   * @param result where the append's bytes are, or the old word
   * @param nanos when this host heard of it, by {@link Environment#nanos}
   * @param isUnknown it may have been made or not, and has no result
   */
  public record Made(long id, long result, long nanos, boolean isUnknown) {}

  /** The appends to one region that were made, or may have been. */
  public List<Made> of(InodeId inode) {
    return of(inode, MADE, UNKNOWN);
  }

  /** The same for the changes of its words. */
  public List<Made> wordsOf(InodeId inode) {
    return of(inode, WORD_CHANGED, WORD_UNKNOWN);
  }

  private synchronized List<Made> of(InodeId inode, long made, long unknown) {
    List<Made> found = new ArrayList<>();
    for (int slot : lanes.values()) {
      long state = table.get(slot, INODE) == inode.value() ? table.get(slot, STATE) : BEGUN;
      if (state == made || state == unknown) {
        long result = table.get(slot, OFFSET);
        found.add(new Made(table.get(slot, ID), result, table.get(slot, TIME), state == unknown));
      }
    }
    return found;
  }

  /**
   * Decides the appends that an earlier process had begun. Called before anybody else can append.
   *
   * @param sizes of the regions; negative if there is no such region
   */
  public synchronized void recover(ToLongFunction<InodeId> sizes) {
    for (Iterator<Integer> all = lanes.values().iterator(); all.hasNext(); ) {
      int slot = all.next();
      long state = table.get(slot, STATE);
      if (state >= WORD_BEGUN) {
        continue;
      }
      long size = state == BEGUN ? sizes.applyAsLong(new InodeId(table.get(slot, INODE))) : -1;
      if (size == table.get(slot, OFFSET)) {
        table.remove(slot);
        all.remove();
      } else if (state != MADE) {
        table.set(slot, STATE, size >= 0 && size == table.get(slot, END) ? MADE : UNKNOWN);
      }
    }
  }

  /** The regions that an earlier process has left. */
  public interface RecoveredWords {
    /** Empty if the word cannot be read. */
    OptionalLong read(InodeId inode, long offset);

    /**
     * This host has not made a change that it had begun.
     *
     * @return whether a backup may have it, so that its record has to stay
     */
    boolean onUndone(InodeId inode, long id);
  }

  /** As {@link #recover}, for changes of words. */
  public synchronized void recoverWords(RecoveredWords words) {
    for (int slot : List.copyOf(lanes.values())) {
      if (table.get(slot, STATE) == WORD_BEGUN) {
        long id = table.get(slot, ID);
        long place = table.get(slot, PLACE);
        InodeId inode = new InodeId(table.get(slot, INODE));
        OptionalLong word = place == ANY_END ? OptionalLong.empty() : words.read(inode, place);
        if (!word.equals(OptionalLong.of(table.get(slot, OLD_WORD)))) {
          boolean made = word.equals(OptionalLong.of(table.get(slot, NEW_WORD)));
          table.set(slot, STATE, made ? WORD_CHANGED : WORD_UNKNOWN);
        } else if (words.onUndone(inode, id)) {
          table.set(slot, STATE, WORD_UNKNOWN);
        } else {
          remove(AppendIds.laneOf(id));
        }
      }
    }
  }

  /** No replica has this change, whatever its record says. */
  public synchronized void forgetWordChange(long id, InodeId inode) {
    if (slotOf(id, inode) != null) {
      remove(AppendIds.laneOf(id));
    }
  }

  /**
   * The old word if its change has a record.
   *
   * @throws FsException ECONNRESET if the outcome is not known
   */
  public synchronized OptionalLong findWordChange(long id, InodeId inode) {
    Integer slot = slotOf(id, inode);
    if (slot == null) {
      return OptionalLong.empty();
    }
    if (table.get(slot, STATE) != WORD_CHANGED) {
      throw unknownWordChange(inode);
    }
    return OptionalLong.of(table.get(slot, OLD_WORD));
  }

  public static FsException unknownWordChange(InodeId inode) {
    return new FsException(
        Errno.ECONNRESET,
        "the home of file %s has failed during an atomic operation, which may have taken effect or not"
            .formatted(inode));
  }

  /**
   * A word is about to change, between {@link #enter} and {@link #leaveWordChange}.
   *
   * @param place its offset if it will show whether the change was made; otherwise negative
   */
  public synchronized void beginWordChange(
      long id, InodeId inode, long place, long before, long after) {
    if (AppendIds.hasLane(id)) {
      long known = place < 0 ? ANY_END : place;
      replace(id, inode.value(), WORD_BEGUN, before, after, environment.nanos(), known);
    }
  }

  public synchronized void onWordChanged(long id, InodeId inode, long old) {
    Integer slot = slotOf(id, inode);
    if (slot != null) {
      table.set(slot, OLD_WORD, old);
      table.set(slot, STATE, WORD_CHANGED);
    }
  }

  /** The change has ended, perhaps by a failure. */
  public synchronized void leaveWordChange(long id, InodeId inode) {
    ended(id);
    onWordFailed(id, inode);
  }

  /** A change that has only begun will not be made. The word may change in other ways next. */
  public synchronized void onWordFailed(long id, InodeId inode) {
    Integer slot = slotOf(id, inode);
    if (slot != null && table.get(slot, STATE) == WORD_BEGUN) {
      table.set(slot, STATE, WORD_UNKNOWN);
    }
  }

  /**
   * The offset of an append, or {@link #NOT_MADE}.
   *
   * @throws FsException EIO if an earlier process has ended while it made this append, and the
   *     outcome is not known
   */
  public synchronized long find(long id, InodeId inode) {
    Integer slot = slotOf(id, inode);
    if (slot != null && table.get(slot, STATE) == UNKNOWN) {
      throw new UnknownAppendException(inode);
    }
    return slot != null && table.get(slot, STATE) == MADE ? table.get(slot, OFFSET) : NOT_MADE;
  }

  /** Stays the same, also for the next process, until an append is forgotten before its time. */
  public long mark() {
    return table.get(Header.CREATED);
  }

  /** The age of the oldest append that these records would have. */
  public long reachNanos() {
    return environment.nanos() - table.get(Header.CREATED);
  }

  @GuardedBy("this")
  private @Nullable Integer slotOf(long id, InodeId inode) {
    Integer slot = lanes.get(AppendIds.laneOf(id));
    return slot != null && table.get(slot, ID) == id && table.get(slot, INODE) == inode.value()
        ? slot
        : null;
  }

  /**
   * An append begins. {@link #made} or {@link #failed} follows.
   *
   * @param direct whether the kernel may append to the region, too
   */
  public void begin(long id, InodeId inode, long size, long end, boolean direct) {
    enter(id);
    record(id, inode, size, direct ? ANY_END : end);
  }

  /** Waits while changes are {@linkplain #pause paused}, and counts this one as in progress. */
  public void enter(long id) {
    while (true) {
      Pause paused;
      synchronized (this) {
        paused = pause;
        if (paused == null) {
          inProgress.add(id);
          return;
        }
      }
      try {
        environment.await(paused.over);
      } catch (InterruptedException e) {
        throw new FsException(Errno.EINTR, "interrupted during a restart", e);
      }
    }
  }

  private synchronized void record(long id, InodeId inode, long size, long end) {
    if (AppendIds.hasLane(id) && slotOf(id, inode) == null) {
      replace(id, inode.value(), BEGUN, size, end, environment.nanos());
    }
  }

  /** Replaces the record of a lane. */
  @GuardedBy("this")
  private void replace(long... fields) {
    long id = fields[ID];
    remove(AppendIds.laneOf(id));
    if (lanes.size() >= MOST_LANES) {
      Map.Entry<Long, Integer> oldest = lanes.entrySet().iterator().next();
      table.set(Header.CREATED, table.get(oldest.getValue(), TIME));
      remove(oldest.getKey());
    }
    lanes.put(AppendIds.laneOf(id), table.add(Kind.APPEND, fields));
  }

  @GuardedBy("this")
  private void remove(long lane) {
    Integer slot = lanes.remove(lane);
    if (slot != null) {
      table.remove(slot);
    }
  }

  /**
   * Lets no append begin until {@link #goOn}, and waits for those in progress.
   *
   * @return false if some have not ended in time
   */
  public boolean pause(Duration patience) throws InterruptedException {
    return environment.await(beginPause().quiet, patience);
  }

  private synchronized Pause beginPause() {
    Pause now =
        pause != null ? pause : new Pause(new CompletableFuture<>(), new CompletableFuture<>());
    pause = now;
    noticeQuiet();
    return now;
  }

  public synchronized void goOn() {
    if (pause != null) {
      pause.over.complete(null);
      pause = null;
    }
  }

  @GuardedBy("this")
  private void ended(long id) {
    inProgress.remove(id);
    noticeQuiet();
  }

  @GuardedBy("this")
  private void noticeQuiet() {
    if (pause != null && inProgress.isEmpty()) {
      pause.quiet.complete(null);
    }
  }

  public synchronized void made(long id, InodeId inode, long offset) {
    ended(id);
    Integer slot = slotOf(id, inode);
    if (slot != null) {
      table.set(slot, STATE, MADE);
      table.set(slot, OFFSET, offset);
    }
  }

  /**
   * @param size of the region now
   */
  public synchronized void failed(long id, InodeId inode, long size) {
    ended(id);
    Integer slot = slotOf(id, inode);
    if (slot == null || table.get(slot, STATE) != BEGUN) {
      return;
    }
    if (size == table.get(slot, OFFSET)) {
      remove(AppendIds.laneOf(id));
    } else {
      table.set(slot, STATE, DOUBTFUL);
    }
  }
}
