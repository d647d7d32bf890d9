package io.regionfs.metadata.client;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.FileLease;
import io.regionfs.metadata.Metadata.ForgetListener;
import io.regionfs.metadata.NameFilters;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.client.CachedInode.Place;
import io.regionfs.proto.Grant;
import io.regionfs.proto.NewAccessTime;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The node's cache of answers of the metadata service. Safe for use by many threads; a hit takes no
 * lock.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>The cache answers only while the node's cache lease is valid.
 *   <li>It answers only from grants of the latest leader that the node has heard of.
 *   <li>It keeps an answer only if the inode was not dropped after the question was sent, and if no
 *       command of this node that touches the inode is in progress. Otherwise the answer could be
 *       older than the change.
 *   <li>If the lease has ended before it is renewed, everything is dropped, because the service
 *       sent no recalls in the meantime.
 * </ul>
 */
final class NodeCache {
  private static final Logger LOG = LoggerFactory.getLogger(NodeCache.class);

  /** Fewer in a small heap: one for every 8 KiB. */
  private static final int MOST_INODES =
      (int) Math.min(200_000, Runtime.getRuntime().maxMemory() >> 13);

  private static final int MOST_UNUSED = 2_000;
  private static final long MOST_WEIGHT = 10L * MOST_INODES;

  private final Environment environment;
  private final long mostInodes;
  private final long mostWeight;

  private final PackedFiles packed = new PackedFiles(Runtime.getRuntime().maxMemory() / 5);
  private final AtomicInteger eras = new AtomicInteger();
  private final AtomicLong lossEpoch = new AtomicLong();
  private final NameFilters filters = new NameFilters();
  private final CacheGenerations generations = new CacheGenerations();

  /** Replaced by an empty one when everything is dropped. */
  private volatile GrantedInodes store;

  /** When the cache lease ends, by {@link Environment#nanos}. */
  private volatile long leaseEnd;

  /** Since when it has lasted without a gap. */
  private volatile long leaseStart;

  private volatile ForgetListener listener =
      new ForgetListener() {
        @Override
        public void forget(InodeId inode) {}

        @Override
        public void forgetAll() {}
      };

  /** The state of the cache when a question was sent. */
  static final class Question {
    private final GrantedInodes store;
    private final long time;

    private Question(GrantedInodes store, long time) {
      this.store = store;
      this.time = time;
    }
  }

  NodeCache(Environment environment) {
    this(environment, MOST_INODES, MOST_WEIGHT);
  }

  /**
   * @param mostWeight bounds inodes, names and listed entries together
   */
  NodeCache(Environment environment, int mostInodes, long mostWeight) {
    this.environment = environment;
    this.leaseEnd = environment.nanos();
    this.mostInodes = mostInodes;
    this.mostWeight = mostWeight;
    this.store = noneOf(0);
    environment.checkAfterEachEvent(() -> store.checkInvariants());
  }

  private GrantedInodes noneOf(long term) {
    return new GrantedInodes(term, mostInodes, mostWeight, packed, eras.incrementAndGet());
  }

  boolean isCrowded() {
    return store.isCrowded();
  }

  NameFilters filters() {
    return filters;
  }

  void listen(ForgetListener newListener) {
    listener = newListener;
  }

  // ---- hits

  /** A cached part of an inode; null if it is not cached or the lease has ended. */
  <T> @Nullable T find(InodeId inode, Function<CachedInode, @Nullable T> part) {
    GrantedInodes current = store;
    CachedInode cached = current.get(inode.value());
    if (cached == null) {
      return null;
    }
    T found = part.apply(cached);
    // The part was read before the lease is checked: if the lease is valid now and the store is
    // still the same, the part was valid when it was read.
    if (found == null || !isHeld() || store != current) {
      return null;
    }
    cached.use();
    return found;
  }

  private boolean isHeld() {
    return leaseEnd - environment.nanos() > 0;
  }

  /** The inode of a name, by the lease on that inode. */
  @Nullable Attributes at(Place place) {
    InodeId inode = store.at(place);
    FileLease held =
        inode == null
            ? null
            : find(inode, cached -> place.equals(cached.place()) ? cached.asked() : null);
    return held == null ? null : held.file();
  }

  long leasedNanos(InodeId inode) {
    long left = leasedNanos();
    FileLease held = left > 0 ? find(inode, CachedInode::holding) : null;
    return held != null && !held.othersWrite() ? left : 0;
  }

  /** The latest term that the node has heard of. */
  long term() {
    return store.term();
  }

  /** See {@link io.regionfs.metadata.Metadata#lossEpoch}. */
  long lossEpoch() {
    return lossEpoch.get();
  }

  /** See {@link io.regionfs.metadata.Metadata#recallEra}. */
  long recallEra() {
    boolean held = isHeld(); // first: a new lease comes after its store
    GrantedInodes current = store;
    return held ? current.era() : current.term() == 0 ? 0 : -current.era();
  }

  /** The number of cached inodes. */
  long size() {
    return store.size();
  }

  /** How long the lease is valid; 0: it has ended. */
  long leasedNanos() {
    return Math.max(0, leaseEnd - environment.nanos());
  }

  /** How long the lease has lasted without a gap; 0: it has ended. */
  long leaseAgeNanos() {
    return isHeld() ? environment.nanos() - leaseStart : 0;
  }

  /** Whether the answer to a question that is sent now could be cached. */
  boolean isUsable() {
    return store.term() != 0 && isHeld();
  }

  // ---- filling

  /** Call this before sending a question. */
  Question question() {
    long time = generations.now();
    return new Question(store, time);
  }

  /** The term of the lease if it has lasted since the question; otherwise 0. */
  long leaseTermSince(Question question) {
    return isHeld() && store == question.store ? question.store.term() : 0;
  }

  /**
   * As {@link #fill}, for the file that the reply to a command grants.
   *
   * @param sent from after {@link #change}
   * @param changing what the command touches; {@link #changed} has not been called yet
   */
  void fillAfterCommand(
      Question sent, Grant grant, List<InodeId> changing, Consumer<CachedInode> part) {
    long file = grant.getFile().getInode();
    int own = changing.contains(new InodeId(file)) ? 1 : 0;
    if (isOfThisTerm(sent, grant)) {
      sent.store.fill(file, part, () -> generations.mayFill(file, sent.time, own));
    }
  }

  /**
   * Caches a part of an answer, if the service has granted the inode and the answer is not
   * outdated.
   */
  void fill(Question question, Grant grant, InodeId inode, Consumer<CachedInode> part) {
    if (grant.getInodesCount() > 0) {
      if (isOfThisTerm(question, grant) && grants(grant, inode.value())) {
        fillGranted(question, inode, part);
      }
    }
  }

  private static boolean grants(Grant grant, long inode) {
    for (int i = 0; i < grant.getInodesCount(); i++) {
      if (grant.getInodes(i) == inode) {
        return true;
      }
    }
    return false;
  }

  /**
   * As {@link #fill}. The caller has checked that the grant is of this term and names the inode.
   */
  void fillGranted(Question question, InodeId inode, Consumer<CachedInode> part) {
    question.store.fill(
        inode.value(), part, () -> generations.mayFill(inode.value(), question.time, 0));
  }

  /** As {@link #fillGranted}, for the sealed files of a page. */
  void fillPacked(Question question, PackedPage page, Set<Long> granted) {
    for (int i = 0; i < page.size(); i++) {
      long inode = page.inode(i);
      if (page.hasFile(i) && granted.contains(inode)) {
        question.store.fillPacked(page, i, () -> generations.mayFill(inode, question.time, 0));
      }
    }
  }

  /** The page that had a file of this name before everything was dropped; null if there is none. */
  @Nullable PackedPage lapsedAt(Place place) {
    PackedFiles.Packed file = packed.find(place);
    return file != null && file.era() < store.era() ? file.page() : null;
  }

  /**
   * Runs the call that brings new leases for a page, unless another thread does. The files that get
   * none are dropped.
   *
   * @return whether it has run
   */
  boolean renew(PackedPage page, Runnable call) {
    GrantedInodes before = store;
    if (!isUsable() || !packed.setRenewing(page, true)) {
      return false;
    }
    try {
      call.run();
      if (store == before && isHeld()) {
        packed.removeBefore(page, before.era());
      }
      return true;
    } finally {
      packed.setRenewing(page, false);
    }
  }

  boolean isOfThisTerm(Question question, Grant grant) {
    lossEpoch.accumulateAndGet(
        (grant.getTerm() << Integer.SIZE) + grant.getEndedHomes(), Math::max);
    heard(grant.getTerm());
    return grant.getTerm() == question.store.term();
  }

  // ---- access times

  /** Reads have moved access times. The cached attributes take them, and the leases stay. */
  void accessed(List<NewAccessTime> times) {
    for (NewAccessTime time : times) {
      Instant atime = ProtoConversions.instant(time.getAtime());
      Instant ctime = ProtoConversions.instant(time.getCtime());
      store.update(
          time.getInode(),
          cached -> {
            if (cached == null || !cached.putAccessTime(atime, ctime)) {
              generations.forgotten(time.getInode()); // an older answer may be on its way
            }
          });
      tell(new InodeId(time.getInode()), listener::accessed);
    }
  }

  // ---- forgetting

  /**
   * The leases that are no longer worth having if one of these files is recalled: no program has
   * used it or them since they were listed together, and their directory is changing.
   */
  List<Long> unusedBeside(List<InodeId> recalled) {
    GrantedInodes current = store;
    for (InodeId file : recalled) {
      CachedInode cached = current.get(file.value());
      Place place = cached != null && cached.isUnasked() ? cached.place() : null;
      if (cached != null && place != null && current.get(place.directory().value()) == null) {
        return cached.listedWith().stream()
            .map(InodeId::value)
            .filter(other -> isUnasked(current.get(other)))
            .limit(MOST_UNUSED)
            .toList();
      }
    }
    return List.of();
  }

  private static boolean isUnasked(@Nullable CachedInode cached) {
    return cached != null && cached.isUnasked();
  }

  /** Drops inodes that the leader of a term has recalled. */
  void recalled(long term, List<InodeId> inodes) {
    heard(term);
    for (InodeId inode : inodes) {
      drop(inode);
    }
    inodes.forEach(inode -> tell(inode, listener::recalled));
  }

  void onStoresLost(InodeId file) {
    tell(file, listener::onStoresLost);
  }

  /** Drops inodes that this node has had for itself. */
  void forget(List<InodeId> inodes) {
    inodes.forEach(inode -> tell(inode, listener::recalled));
  }

  private void drop(InodeId inode) {
    GrantedInodes current;
    do {
      current = store;
      current.remove(inode.value(), () -> generations.forgotten(inode.value()));
    } while (current != store);
  }

  private static void tell(InodeId inode, Consumer<InodeId> told) {
    try {
      told.accept(inode);
    } catch (RuntimeException e) {
      LOG.error("Could not pass on that inode {} has changed", inode, e);
    }
  }

  void forgetAll() {
    synchronized (this) {
      store = noneOf(store.term());
    }
    tellAll();
  }

  private void tellAll() {
    try {
      listener.forgetAll();
    } catch (RuntimeException e) {
      LOG.error("Could not pass on that everything may have changed", e);
    }
  }

  /**
   * Notes a term. If it is later than the known one, the grants of earlier terms are void, and
   * everything is dropped.
   */
  void heard(long term) {
    if (term > store.term()) {
      synchronized (this) {
        if (term <= store.term()) {
          return;
        }
        store = noneOf(term);
      }
      tellAll();
    }
  }

  // ---- the node's own commands

  /** Drops these inodes before a command that touches them. {@link #changed} must follow. */
  void change(List<InodeId> inodes) {
    for (InodeId inode : inodes) {
      generations.change(inode.value());
      drop(inode);
    }
  }

  /** Other hosts may see a command before the kernel has its reply. */
  void sending(List<InodeId> inodes) {
    inodes.forEach(inode -> tell(inode, listener::forget));
  }

  void onAcquired(InodeId directory) {
    tell(directory, listener::onAcquired);
  }

  /** This node has carried out the command itself. */
  void changedHere(List<InodeId> inodes) {
    inodes.forEach(inode -> tell(inode, listener::changed));
  }

  /** The command has ended, or nobody waits for its outcome any more. */
  void changed(List<InodeId> inodes) {
    for (InodeId inode : inodes) {
      filters.onSeen(inode);
      generations.changed(inode.value());
    }
  }

  // ---- the lease

  /**
   * The service has renewed the lease.
   *
   * @param sentNanos when the renewal was sent
   */
  void extend(long term, long sentNanos, long leaseNanos) {
    heard(term);
    long end = sentNanos + leaseNanos;
    synchronized (this) {
      if (isHeld()) {
        leaseEnd = end - leaseEnd > 0 ? end : leaseEnd;
        return;
      }
    }
    tellAll(); // first: what the listener has kept must not count as covered by the new lease
    synchronized (this) {
      store = noneOf(store.term());
      leaseStart = environment.nanos();
      leaseEnd = end;
    }
  }

  /** Ends the lease, because the node is not a member any more. */
  void endLease() {
    synchronized (this) {
      leaseEnd = environment.nanos();
      store = noneOf(store.term());
    }
    tellAll();
  }
}
