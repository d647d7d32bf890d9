package io.regionfs.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.LockRanges;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The locks that processes of this node hold, and the open files through which they took them.
 *
 * <p>When the node loses its lease, the metadata service drops these locks. The files concerned are
 * then marked as lost, until the owner of the locks has released all of them. Safe for use by many
 * threads. Only the monitors of the records are taken under this one.
 */
final class HeldLocks {
  /** By inode. No value is empty. */
  @GuardedBy("this")
  private final Map<InodeId, Map<Holder, Held>> held = new HashMap<>();

  /** Of the last call of {@link #lost(long)}. */
  @GuardedBy("this")
  private long knownLostLeases;

  /** An owner of locks in one inode. */
  record Holder(InodeId inode, long owner, boolean flock) {}

  /**
   * What is known of several locks.
   *
   * @param lost whether one of them was lost with the node's lease
   * @param lostLeases how often the node had lost its lease when the oldest was taken; negative:
   *     there is no lock
   */
  record State(boolean lost, long lostLeases) {
    static final State NONE = new State(false, -1);
  }

  private static final class Held {
    final LockRanges ranges = new LockRanges();

    /**
     * The bytes locked through each file, all as shared. A closing file stays until it has left.
     */
    final Map<FileLocks, LockRanges> files = new LinkedHashMap<>(2);

    /** How often the node had lost its lease when the first of the locks was taken. */
    final long lostLeases;

    boolean lost;

    /** A write-back has failed under these locks, so the kernel's pages may have its bytes. */
    boolean unsavedStores;

    Held(long lostLeases) {
      this.lostLeases = lostLeases;
    }
  }

  /**
   * Records a lock that the service has granted.
   *
   * @param lostLeases of {@link NodeLease}, from before the request
   * @param others of {@link #others}, from before the request
   * @return false if the loss of the lease or a close may have ended the lock meanwhile: the caller
   *     has to ask for it again
   */
  synchronized boolean taken(
      Holder holder, LockRequest lock, FileLocks file, long lostLeases, List<FileLocks> others) {
    if (lostLeases < knownLostLeases || others.stream().anyMatch(FileLocks::isClosing)) {
      return false;
    }
    Held own =
        held.computeIfAbsent(holder.inode(), key -> new HashMap<>(2))
            .computeIfAbsent(holder, key -> new Held(lostLeases));
    own.ranges.set(lock.first(), lock.last(), lock.kind() == LockRequest.Kind.EXCLUSIVE);
    own.files.computeIfAbsent(file, key -> new LockRanges()).set(lock.first(), lock.last(), false);
    file.holders().add(holder);
    judge(file);
    return true;
  }

  /** Whether the holder has locked any of these bytes, even if the lock is lost. */
  synchronized boolean meets(Holder holder, long first, long last) {
    Held own = find(holder);
    return own != null && own.ranges.find(first, last, false) != null;
  }

  /** The other files through which the holder has taken locks. */
  synchronized List<FileLocks> others(Holder holder, FileLocks file) {
    Held own = find(holder);
    return own == null
        ? List.of()
        : own.files.keySet().stream().filter(one -> one != file).toList();
  }

  /** Those of these bytes that the holder has not locked through a file that stays open. */
  synchronized Iterable<LockRanges.Range> unneeded(Holder holder, long first, long last) {
    LockRanges rest = new LockRanges();
    rest.set(first, last, false);
    Held own = find(holder);
    if (own != null) {
      own.files.forEach((file, locked) -> {
        if (!file.isClosing()) {
          locked.all().forEach(range -> rest.clear(range.first(), range.last()));
        }
      });
    }
    return rest.all();
  }

  /** Whether the holder has locked all these bytes through this file already, in the same way. */
  synchronized boolean covers(Holder holder, LockRequest lock, FileLocks file) {
    Held own = find(holder);
    LockRanges locked = own == null ? null : own.files.get(file);
    return own != null
        && locked != null
        && locked.covers(lock.first(), lock.last(), false)
        && own.ranges.covers(lock.first(), lock.last(), lock.kind() == LockRequest.Kind.EXCLUSIVE);
  }

  synchronized boolean isLost(Holder holder) {
    Held own = find(holder);
    return own != null && own.lost;
  }

  /** Changed pages of the inode could not be written back. */
  synchronized void writeBackFailed(InodeId inode) {
    held.getOrDefault(inode, Map.of()).values().forEach(own -> own.unsavedStores = true);
  }

  /**
   * Whether the kernel's pages may have stores that must not outlast the holder's locks.
   *
   * @param lostLeases of {@link NodeLease}, now
   */
  synchronized boolean mayLeaveStores(Holder holder, long lostLeases) {
    Held own = find(holder);
    return own != null && (own.lost || own.unsavedStores || own.lostLeases != lostLeases);
  }

  /** Records that the holder has released these bytes. */
  synchronized void released(Holder holder, long first, long last) {
    Held own = find(holder);
    if (own == null) {
      return;
    }
    own.ranges.clear(first, last);
    own.files.values().forEach(locked -> locked.clear(first, last));
    if (own.ranges.isEmpty()) {
      for (FileLocks file : List.copyOf(own.files.keySet())) {
        if (!file.isClosing()) {
          leave(holder, file);
        }
      }
    }
  }

  /** The file has no lock of this holder left, and will release none. */
  synchronized void leave(Holder holder, FileLocks file) {
    Held own = find(holder);
    if (own != null && own.files.remove(file) != null && own.files.isEmpty()) {
      held.computeIfPresent(
          holder.inode(),
          (inode, all) -> {
            all.remove(holder);
            return all.isEmpty() ? null : all;
          });
    }
    file.holders().remove(holder);
    judge(file);
  }

  /** The holders that took locks through this file and still have them. */
  synchronized List<Holder> holders(FileLocks file) {
    return List.copyOf(file.holders());
  }

  /**
   * The lease of the node was lost, and with it every lock but those that were taken since.
   *
   * @param lostLeases of {@link NodeLease}, with this loss
   */
  synchronized void lost(long lostLeases) {
    knownLostLeases = lostLeases;
    for (Map<Holder, Held> inode : held.values()) {
      inode.forEach((holder, own) -> {
        if (own.lostLeases != lostLeases) {
          lost(holder);
        }
      });
    }
  }

  /** The locks of one holder were lost. */
  synchronized void lost(Holder holder) {
    Held own = find(holder);
    if (own != null) {
      own.lost = true;
      own.files.keySet().forEach(file -> file.recordLost(holder));
      own.files.keySet().forEach(this::judge);
    }
  }

  /** Of all locks in an inode that are held, through whichever file they were taken. */
  synchronized State of(InodeId inode) {
    Map<Holder, Held> all = held.get(inode);
    return all == null ? State.NONE : stateOf(all.values());
  }

  @GuardedBy("this")
  private @Nullable Held find(Holder holder) {
    Map<Holder, Held> inode = held.get(holder.inode());
    return inode == null ? null : inode.get(holder);
  }

  @GuardedBy("this")
  private void judge(FileLocks file) {
    List<Held> all = new ArrayList<>(file.holders().size());
    for (Holder holder : file.holders()) {
      Held own = find(holder);
      if (own != null) {
        all.add(own);
      }
    }
    file.judged(stateOf(all));
  }

  private static State stateOf(Collection<Held> all) {
    State state = State.NONE;
    for (Held own : all) {
      long oldest =
          state.lostLeases < 0 ? own.lostLeases : Math.min(state.lostLeases, own.lostLeases);
      state = new State(state.lost || own.lost, oldest);
    }
    return state;
  }
}
