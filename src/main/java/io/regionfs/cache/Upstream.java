package io.regionfs.cache;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.data.Origins.Range;
import io.regionfs.data.SmallRead;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.CachedAt;
import io.regionfs.rpc.Payload;
import io.regionfs.store.CachedReplica;
import io.regionfs.threads.Environment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * The other {@linkplain PieceSource sources} of one sealed file, in their order. A peer that has
 * failed is not asked again. Safe for use by many threads.
 */
final class Upstream implements AutoCloseable {
  /** Up to this size, a file comes whole with one call, and no memory is exposed for it. */
  private static final int SMALL_BYTES = 256 << 10;

  /** After so many peers without the range, a source that is quick is asked. */
  private static final int MOST_ASKED_FOR_A_PIECE = 8;

  private static final int MOST_ASKED_FOR_LESS = 2;

  /** A reader that has run out of peers asks for new ones so often. */
  private static final long REJOIN_NANOS = TimeUnit.SECONDS.toNanos(1);

  /** Stands for all keepers of a file that is not spread. */
  private static final NodeId CHAIN = NodeId.NONE;

  private final Environment environment;
  private final SealedFiles files;
  private final Peers peers;
  private final Attributes file;
  private final long number;
  private final long ticket;
  private final PieceSource.Last last;
  private final Lock joining;

  /** By the keeper of the pieces. */
  private final Map<NodeId, Candidates> candidates = new ConcurrentHashMap<>();

  private final Map<CachedAt, PeerCopy> copies = new ConcurrentHashMap<>();

  private record Candidates(List<PeerCopy> bestFirst, long namedNanos) {}

  /**
   * @param number as in {@link Peers#join}
   * @param ticket of the prefetch that has asked for the file; 0: none has
   */
  Upstream(SealedFiles files, Attributes file, long number, long ticket) {
    this.environment = files.environment();
    this.joining = environment.newLock();
    this.ticket = ticket;
    this.files = files;
    this.peers = files.peers();
    this.file = file;
    this.number = number;
    this.last =
        file.hasOrigin() ? new OriginSource(files, file, ticket) : new HomeSource(files, file);
  }

  /** Reads a range within one piece to the start of the buffer. */
  void read(long offset, int length, TransferBuffer buffer) {
    read(new Range(offset, length), buffer, false);
  }

  /**
   * The same for a piece of a batch. Returns whether the last source has sent it.
   *
   * @param atLast whether that has sent the piece before, so that its request brings this one too
   */
  @CanIgnoreReturnValue
  boolean read(Range range, TransferBuffer buffer, boolean atLast) {
    long start = environment.nanos();
    if (isAllOfSmall(file, range.length()) && !candidates.containsKey(CHAIN)) {
      try (Payload bytes = new Payload(range.length())) {
        SmallRead read = last.joinAndRead(number, bytes);
        if (read.arrived()) {
          Memory.copy(bytes.address(), buffer.address(), range.length());
          return true;
        }
        joined(read.holders());
      }
    }
    if (!atLast && readPeers(range, buffer, start)) {
      return false;
    }
    try {
      boolean read = last.read(range, buffer, start);
      files.cached().counts().sourceBytes().add(range.length());
      return read;
    } catch (FsException e) {
      if (e.errno() == Errno.EIO
          && findLastCopies(range)
          && readPeers(range, buffer, environment.nanos())) {
        return false;
      }
      throw e;
    }
  }

  /** How long ago this host, or one that it waits for, was reading the file's origin. */
  OptionalLong originIdleNanos() {
    return last instanceof OriginSource origin && origin.isBeingRead()
        ? OptionalLong.of(0)
        : copies.values().stream().flatMapToLong(peer -> peer.originIdleNanos().stream()).min();
  }

  /**
   * A lost file stays in whole replicas while no host can spare the memory to restore it. They wait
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

  private boolean readPeers(Range range, TransferBuffer buffer, long start) {
    int length = range.length();
    int piece = CachedReplica.pieceAt(range.offset());
    int left =
        length == CachedReplica.lengthOf(file, piece)
            ? MOST_ASKED_FOR_A_PIECE
            : MOST_ASKED_FOR_LESS;
    for (PeerCopy peer : candidates(piece)) {
      if (!peer.hasFailed() && peer.read(range, buffer, start)) {
        files.cached().counts().peerBytes().add(length);
        return true;
      }
      if (!peer.hasFailed() && --left == 0 && last.isQuick()) {
        break;
      }
    }
    return false;
  }

  /** Waits until a peer has the piece, and returns that peer; null if none gets it. */
  @Nullable PeerCopy awaitPeer(int piece) {
    long start = environment.nanos();
    for (PeerCopy peer : candidates(piece)) {
      if (!peer.hasFailed()
          && peer.await(new Range(CachedReplica.startOf(piece), 1), ticket, start)) {
        return peer;
      }
    }
    return null;
  }

  /** Whether a program has needed bytes that no peer had. */
  boolean hasReadOrigin() {
    return last instanceof OriginSource origin && origin.wasMissed();
  }

  static boolean isSmall(Attributes file) {
    return file.size() <= SMALL_BYTES;
  }

  static boolean isAllOfSmall(Attributes file, int length) {
    return length == file.size() && isSmall(file);
  }

  /** Unless there are none, these copies stand for the tracker's answer. */
  void joined(List<CachedAt> named) {
    if (!named.isEmpty()) {
      candidates.putIfAbsent(CHAIN, candidatesOf(named));
    }
  }

  private Candidates candidatesOf(List<CachedAt> named) {
    List<PeerCopy> all = new ArrayList<>();
    for (CachedAt copy : named) {
      all.add(copies.computeIfAbsent(copy, key -> new PeerCopy(files, file, key)));
    }
    if (number == 0 && all.size() > 1) { // otherwise all readers would ask the same peer
      Collections.rotate(all, environment.random().nextInt(all.size()));
      if (isSmall(file)) { // its keeper gets it, because the next reader asks only there
        NodeId tracker = peers.trackerOf(file, peers.living());
        all.sort(Comparator.comparing(peer -> !peer.isAt(tracker)));
      }
    }
    return new Candidates(all, environment.nanos());
  }

  private List<PeerCopy> candidates(int piece) {
    NodeId keeper = peers.isSpread(file) ? peers.keeperOf(file, piece) : CHAIN;
    if (keeper.equals(peers.self())) {
      return List.of();
    }
    Candidates known = candidates.get(keeper);
    if (known != null && !isUsedUp(keeper, known)) {
      return known.bestFirst;
    }
    try {
      joining.lockInterruptibly();
    } catch (InterruptedException e) {
      throw SealedFiles.interrupted(file.inode(), e);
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

  PieceSource.Last last() {
    return last;
  }

  @Override
  public void close() {
    copies.values().forEach(PeerCopy::close);
    last.close();
  }
}
