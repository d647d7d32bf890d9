package io.regionfs.metadata.server.locks;

import io.regionfs.metadata.state.records.LockOwner;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.Reply;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The leader's copy of one file's locks, and the requests in the order of their places. A granted
 * request counts as a lock beside its owner's earlier ones, until its node reports it no more.
 */
final class LockQueue {
  final long file;
  final Map<Integer, Holder> holders = new TreeMap<>();
  final List<Ask> asks = new ArrayList<>();

  /** Whether each marked node has reported all that it has. Nothing is decided otherwise. */
  boolean complete;

  /** Whether the search for deadlocks may have missed some of these requests. */
  boolean restored;

  /** What a node has reported last. */
  static final class Holder {
    final int node;
    final long membership;
    final Map<Long, Ask> asks = new LinkedHashMap<>();
    List<FileLock> held = List.of();
    long number;
    long reportedAt;

    /** The node may have granted locks since. */
    boolean alone;

    /** A mark is on its way into the log. */
    boolean marking;

    /** Marks up to this number may be on their way out of the log. */
    long unmarked;

    Holder(int node, long membership) {
      this.node = node;
      this.membership = membership;
    }

    boolean isIdle() {
      return held.isEmpty() && asks.isEmpty();
    }
  }

  enum Kind {
    WAIT,
    TRY,
    /** F_GETLK: it takes no lock, and ignores the order. */
    TEST
  }

  /** A request for a lock. */
  static final class Ask {
    final LockQueue queue;
    final FileLock lock;
    final LockOwner owner;
    final long place;

    /** Null: the request is in no report. */
    final @Nullable Holder holder;

    final CompletableFuture<Void> decided = new CompletableFuture<>();

    /** The nodes that were asked whether their lock is just ending. */
    final Set<Integer> probed = new HashSet<>(0);

    Kind kind;
    boolean probing;

    /** Whether it was checked for a deadlock. */
    boolean queued;

    /** Whether an answer has brought the outcome, or will. */
    boolean answered;

    /** Null: undecided. Without an error: granted. */
    @Nullable Reply outcome;

    Ask(LockQueue queue, FileLock lock, Kind kind, long place, @Nullable Holder holder) {
      this.queue = queue;
      this.lock = lock;
      this.owner = LockOwner.of(lock);
      this.kind = kind;
      this.place = place;
      this.holder = holder;
    }

    boolean isGranted() {
      return outcome != null && outcome.getErrno() == 0 && kind != Kind.TEST;
    }

    boolean isRefused() {
      return outcome != null && outcome.getErrno() != 0;
    }

    boolean isWaiting() {
      return outcome == null && kind == Kind.WAIT;
    }
  }

  LockQueue(long file) {
    this.file = file;
  }

  void add(Ask ask) {
    int index = asks.size();
    while (index > 0 && asks.get(index - 1).place > ask.place) {
      index--;
    }
    asks.add(index, ask);
  }

  /** The locks that conflict with this one. */
  List<FileLock> conflicting(FileLock lock, int most) {
    List<FileLock> found = new ArrayList<>(0);
    for (Holder holder : holders.values()) {
      for (int i = 0; i < holder.held.size() && found.size() < most; i++) {
        if (LockOwner.conflict(holder.held.get(i), lock)) {
          found.add(holder.held.get(i));
        }
      }
    }
    for (int i = 0; i < asks.size() && found.size() < most; i++) {
      if (asks.get(i).isGranted() && LockOwner.conflict(asks.get(i).lock, lock)) {
        found.add(asks.get(i).lock);
      }
    }
    return found;
  }

  /** The conflicting requests that wait in front of this one. */
  Stream<Ask> ahead(Ask ask) {
    return asks.stream()
        .takeWhile(other -> other != ask)
        .filter(other -> other.isWaiting() && LockOwner.conflict(other.lock, ask.lock));
  }

  /** The number of ranges and requests. */
  int size() {
    int size = asks.size();
    for (Holder holder : holders.values()) {
      size += holder.held.size();
    }
    return size;
  }

  void checkInvariants() {
    for (int i = 0; i < asks.size(); i++) {
      Ask ask = asks.get(i);
      assert i == 0 || asks.get(i - 1).place <= ask.place : "out of order: " + ask.lock;
      assert ask.holder == null || holders.get(ask.holder.node) == ask.holder
          : "nobody would withdraw " + ask.lock;
      assert !ask.isGranted() || conflicting(ask.lock, 1).isEmpty() : "granted twice: " + ask.lock;
    }
    for (Holder holder : holders.values()) {
      assert !holder.alone
              || asks.stream().noneMatch(ask -> ask.isGranted() && ask.holder != holder)
          : "node " + holder.node + " is not alone with inode " + file;
      for (FileLock lock : holder.held) {
        assert conflicting(lock, 1).isEmpty() : "held twice: " + lock;
      }
    }
  }
}
