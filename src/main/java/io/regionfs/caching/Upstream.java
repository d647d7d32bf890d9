package io.regionfs.caching;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.SmallRead;
import io.regionfs.proto.CachedAt;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Gets the bytes of one sealed file that this host's memory lacks: from a peer, else from the
 * keeper's disk, else from the origin or the home. A peer that has failed is not asked again. Safe
 * for use by many threads.
 *
 * <p>Peers come before the disk, because that order costs fewer round trips. A keeper tracks its
 * own files, so it learns without a call that no peer has one. A peer's copy is of this version,
 * whereas a disk's piece may be an earlier job's, and then costs a question to the origin. For any
 * other host, the keeper's memory is the first peer, and the keeper fills that from its disk.
 */
final class Upstream implements AutoCloseable {

  /** After so many peers without the range, a source that is quick is asked. */
  private static final int MOST_ASKED_FOR_A_PIECE = 8;

  private static final int MOST_ASKED_FOR_LESS = 2;

  private static final int MOST_FORMER_KEEPERS = 3;

  /** A reader that has run out of peers asks for new ones so often. */
  private static final long REJOIN_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Stands for all keepers of a file that is not spread. */
  private static final NodeId CHAIN = NodeId.NONE;

  private final Environment environment;
  private final FetchContext context;
  private final Peers peers;
  private final Attributes file;
  private final long number;
  private final long ticket;
  private final PieceSource last;
  private final Lock joining;

  /** By the keeper of the pieces. */
  private final Map<NodeId, Candidates> candidates = new ConcurrentHashMap<>();

  private final Map<CachedAt, PeerCopy> copies = new ConcurrentHashMap<>();

  private record Candidates(List<PeerCopy> bestFirst, long namedNanos) {}

  /**
   * @param number as in {@link Peers#join}
   * @param ticket of the prefetch that has asked for the file; 0: none has
   */
  Upstream(FetchContext context, Attributes file, long number, long ticket) {
    this(
        context,
        file,
        number,
        ticket,
        file.hasOrigin()
            ? new OriginSource(context, file, ticket, false)
            : new HomeSource(context, file));
  }

  /** For an open file whose origin has changed. Its bytes must not be stored. */
  static Upstream tolerant(FetchContext context, Attributes file) {
    return new Upstream(context, file, 0, 0, new OriginSource(context, file, 0, true));
  }

  private Upstream(
      FetchContext context, Attributes file, long number, long ticket, PieceSource last) {
    this.environment = context.environment();
    this.joining = environment.newLock();
    this.ticket = ticket;
    this.context = context;
    this.peers = context.peers();
    this.file = file;
    this.number = number;
    this.last = last;
  }

  /** Reads a range within one piece. */
  void read(Range range, PieceTarget target) {
    read(range, target, false);
  }

  /**
   * The same for a piece of a batch. Returns whether the last source has sent it.
   *
   * @param atLast whether that has sent the piece before, so that its request brings this one too
   */
  @CanIgnoreReturnValue
  boolean read(Range range, PieceTarget target, boolean atLast) {
    long start = environment.nanos();
    if (!atLast && (readPeers(range, target, start) || last.readDisk(range, target, start))) {
      return false;
    }
    try {
      last.read(range, target, start);
      context.cached().counts().sourceBytes().add(range.length());
      return true;
    } catch (FsException e) {
      if (e.errno() == Errno.EIO
          && findLastCopies(range)
          && readPeers(range, target, environment.nanos())) {
        return false;
      }
      throw e;
    }
  }

  /** The call that would ask the tracker for peers can bring all of a small file. */
  private boolean readAtTracker(Range range, PieceTarget target) {
    return PieceSource.isAllOfSmall(file, range)
        && !candidates.containsKey(CHAIN)
        && target.receive(
            range.length(),
            bytes -> {
              SmallRead read = last.readAtTracker(number, bytes);
              joined(read.holders());
              return read.arrived();
            });
  }

  /** How long ago this host, or one that it waits for, was reading the file's origin. */
  OptionalLong originIdleNanos() {
    return last instanceof OriginSource origin && origin.isBeingRead()
        ? OptionalLong.of(0)
        : copies.values().stream().flatMapToLong(peer -> peer.originIdleNanos().stream()).min();
  }

  /**
   * A lost file stays in whole copies while no host can spare the memory to restore it. They wait
   * for nobody, so any link of a chain may ask them. Returns whether there are any.
   */
  private boolean findLastCopies(Range range) {
    List<PeerCopy> whole =
        candidatesOf(peers.join(file, 0, 0, false)).bestFirst.stream()
            .filter(peer -> !peer.hasFailed() && peer.askIfWhole(range))
            .limit(1)
            .toList();
    if (!whole.isEmpty()) {
      candidates.put(CHAIN, new Candidates(whole, environment.nanos()));
    }
    return !whole.isEmpty();
  }

  private boolean readPeers(Range range, PieceTarget target, long start) {
    if (readAtTracker(range, target)) {
      return true;
    }
    int length = range.length();
    int piece = CachedCopy.pieceAt(range.offset());
    int left =
        length == CachedCopy.lengthOf(file, piece) ? MOST_ASKED_FOR_A_PIECE : MOST_ASKED_FOR_LESS;
    boolean takesOver =
        left == MOST_ASKED_FOR_A_PIECE && peers.isSpread(file) && peers.keeps(file, piece);
    for (PeerCopy peer : takesOver ? formerHolder(range) : candidates(piece)) {
      if (!peer.hasFailed() && peer.read(range, target, start)) {
        context.cached().counts().peerBytes().add(length);
        return true;
      }
      if (!peer.hasFailed() && --left == 0 && last.isQuick()) {
        break;
      }
    }
    return false;
  }

  /**
   * A copy that has a piece of a spread file, which this host is about to load as its keeper; none
   * if it finds none. No tracker knows the pieces. But before this host joined, the piece was kept
   * by one of those that rank next. A host with all of the file is known once it has been asked.
   */
  private List<PeerCopy> formerHolder(Range range) {
    Stream<PeerCopy> whole = copies.values().stream().filter(PeerCopy::isWhole);
    Stream<PeerCopy> next =
        peers.keepers().nextAfterSelf(file, CachedCopy.pieceAt(range.offset())).stream()
            .limit(MOST_FORMER_KEEPERS)
            .flatMap(host -> candidatesAt(host).stream());
    return Stream.concat(whole, next)
        .filter(peer -> !peer.hasFailed() && peer.hasNow(range))
        .limit(1)
        .toList();
  }

  /** Waits until a peer has the piece, and returns that peer; null if none gets it. */
  @Nullable PeerCopy awaitPeer(int piece) {
    long start = environment.nanos();
    for (PeerCopy peer : candidates(piece)) {
      if (!peer.hasFailed() && peer.await(new Range(CachedCopy.startOf(piece), 1), ticket, start)) {
        return peer;
      }
    }
    return null;
  }

  /** Whether another host has all of the file. No host begins a copy for this question. */
  boolean isWholeAtPeer() {
    return findLastCopies(new Range(0, 1));
  }

  /** Whether a program has needed bytes that no peer had. */
  boolean hasReadOrigin() {
    return last instanceof OriginSource origin && origin.wasMissed();
  }

  /** Unless there are none, these copies stand for the tracker's answer. */
  void joined(List<CachedAt> named) {
    if (!named.isEmpty()) {
      candidates.putIfAbsent(CHAIN, candidatesOf(named));
    }
  }

  private Candidates candidatesOf(List<CachedAt> named) {
    List<PeerCopy> all = new ArrayList<>();
    NodeId asked =
        file.hasOrigin() && file.isSmall() && number == 0 ? peers.keeperOf(file, 0) : NodeId.NONE;
    for (CachedAt copy : named) {
      all.add(
          copies.computeIfAbsent(
              copy, key -> new PeerCopy(context, file, key, key.getNode() == asked.value())));
    }
    if (number == 0 && all.size() > 1) { // otherwise all readers would ask the same peer
      Collections.rotate(all, environment.random().nextInt(all.size()));
      if (file.isSmall()) { // its keeper gets it, because the next reader asks only there
        NodeId tracker = peers.trackerOf(file, peers.living());
        all.sort(Comparator.comparing(peer -> !peer.isAt(tracker)));
      }
    }
    return new Candidates(all, environment.nanos());
  }

  private List<PeerCopy> candidates(int piece) {
    NodeId keeper = peers.isSpread(file) ? peers.keeperOf(file, piece) : CHAIN;
    return keeper.equals(peers.self()) ? List.of() : candidatesAt(keeper);
  }

  private List<PeerCopy> candidatesAt(NodeId keeper) {
    Candidates known = candidates.get(keeper);
    if (known != null && !isUsedUp(keeper, known)) {
      return known.bestFirst;
    }
    try {
      joining.lockInterruptibly();
    } catch (InterruptedException e) {
      throw FetchPool.interrupted(file.inode(), e);
    }
    try {
      known = candidates.get(keeper);
      if (known == null || isUsedUp(keeper, known)) {
        known =
            candidatesOf(
                keeper.equals(CHAIN) ? last.join(number) : peers.loadAt(keeper, file.inode(), 0));
        candidates.put(keeper, known);
      }
      return known.bestFirst;
    } finally {
      joining.unlock();
    }
  }

  /** A link of a chain keeps its peers: a new tracker could name one that waits for it. */
  private boolean isUsedUp(NodeId keeper, Candidates known) {
    return (number == 0 || !keeper.equals(CHAIN))
        && environment.nanos() - known.namedNanos > REJOIN_NANOS
        && known.bestFirst.stream().allMatch(PeerCopy::hasFailed);
  }

  PieceSource last() {
    return last;
  }

  @Override
  public void close() {
    copies.values().forEach(PeerCopy::close);
    last.close();
  }
}
