package io.regionfs.simulation;

import static io.regionfs.simulation.MappedPages.PAGE;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Knows what has become of each store into one mapped file. No word is stored twice. A copy that
 * finds no mark must have each earlier store, unless a program was told or the store's node is
 * gone. A read must fail from a refused store until a sync has reported it.
 */
final class StoredArray {
  static final int BYTES = 2 * Program.MOST_BYTES;

  /** Each burst of stores has its own word in each page. */
  private static final int MOST_BURSTS = 30;

  final Name name;
  final InodeId inode;

  private final Scheduler scheduler;
  private final Outages outages;
  private final List<Store> stores = new ArrayList<>();
  private int bursts;
  private int syncing;

  /** Counts the write-backs that have begun. */
  private long writeBacks;

  /** The write-backs up to this number had begun when an fsync failed. */
  private long toldUpTo;

  private enum State {
    DIRTY,
    WRITTEN,
    /** Refused, and its node has said that the mark is committed. */
    MARKED
  }

  private static final class Store {
    final NodeHost.Node node;
    final long lostLeases;
    final int offset;
    State state = State.DIRTY;

    /** The number of its write-back; 0: none has begun. */
    long writeBack;

    Store(NodeHost.Node node, int offset) {
      this.node = node;
      this.lostLeases = node.membership().lostLeases();
      this.offset = offset;
    }
  }

  StoredArray(Name name, InodeId inode, Scheduler scheduler, Outages outages) {
    this.name = name;
    this.inode = inode;
    this.scheduler = scheduler;
    this.outages = outages;
  }

  static long wordAt(int offset) {
    return ~(long) offset;
  }

  boolean isFull() {
    return bursts >= MOST_BURSTS;
  }

  /** Returns an offset within a page that no store has had. */
  int beginBurst() {
    return Long.BYTES * bursts++;
  }

  void onStored(NodeHost.Node node, int offset) {
    stores.add(new Store(node, offset));
  }

  /** The write-back of one page. */
  final class WriteBack {
    private final List<Store> carried;

    WriteBack(NodeHost.Node node, long page) {
      carried =
          stores.stream()
              .filter(store -> store.node.process().equals(node.process()))
              .filter(store -> store.writeBack == 0 && store.offset / PAGE == page / PAGE)
              .toList();
      writeBacks++;
      carried.forEach(store -> store.writeBack = writeBacks);
    }

    void onWritten() {
      carried.forEach(store -> store.state = State.WRITTEN);
    }

    void onRefused(boolean marked) {
      carried.forEach(store -> store.state = marked ? State.MARKED : State.DIRTY);
    }
  }

  void beginSync() {
    syncing++;
  }

  /** An fsync that never ends, because its node is killed, may have removed the mark too. */
  void endSync(boolean failed) {
    syncing--;
    toldUpTo = failed ? writeBacks : toldUpTo;
  }

  /** What a copy needs that begins now. */
  final class Copy {
    private final List<Store> earlier = List.copyOf(stores);
    private final List<Store> dirty =
        stores.stream().filter(store -> store.state == State.DIRTY).toList();

    /** For bytes of a file that had no mark after all hosts had written their mappings back. */
    void check(int from, long[] words) {
      for (int i = 0; i < words.length; i++) {
        int offset = from + i * Long.BYTES;
        if (words[i] != 0 && words[i] != wordAt(offset)) {
          fail("nobody has stored " + words[i] + " at " + offset);
        }
      }
      Optional<Store> missing =
          earlier.stream()
              .filter(store -> store.offset >= from && store.offset < from + Program.MOST_BYTES)
              .filter(store -> words[(store.offset - from) / Long.BYTES] == 0 && isNeeded(store))
              .findFirst();
      missing.ifPresent(store ->
          fail(
              "it has no mark, and lacks the store of %s at %d, which is %s"
                  .formatted(store.node, store.offset, store.state)));
    }

    private boolean isNeeded(Store store) {
      boolean isGone =
          store.node.process().isDead() || outages.hasLostLease(store.node, store.lostLeases);
      if (isGone && dirty.contains(store)) {
        return false;
      }
      boolean mayBeTold = store.writeBack != 0 && (store.writeBack <= toldUpTo || syncing > 0);
      return store.state == State.WRITTEN || !mayBeTold;
    }
  }

  /** What a read needs that begins now, on a node that gets recalls. */
  final class Read {
    private final List<Store> marked =
        stores.stream().filter(store -> store.state == State.MARKED).toList();

    /** It has succeeded, and a refused store is never made again. */
    void onSuccess() {
      marked.stream()
          .filter(store -> store.writeBack > toldUpTo && syncing == 0)
          .findFirst()
          .ifPresent(store ->
              fail(
                  "it can be read without the store of %s at %d"
                      .formatted(store.node, store.offset)));
    }
  }

  /** A program has found the mark. */
  void checkMark() {
    if (stores.stream().allMatch(store -> store.writeBack == 0 || store.state == State.WRITTEN)) {
      fail("it has a mark, although no write-back has failed");
    }
  }

  void tell(Object who, String what) {
    scheduler.story.tell(toString(), who + " " + this + ": " + what);
  }

  void fail(String wrong) {
    scheduler.story.fail(toString(), this + ": " + wrong);
  }

  @Override
  public String toString() {
    return name + " (inode " + inode + ")";
  }
}
