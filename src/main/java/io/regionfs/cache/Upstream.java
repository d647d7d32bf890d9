package io.regionfs.cache;

import io.regionfs.data.Origins.Range;
import io.regionfs.data.ReadSink;
import io.regionfs.data.Region;
import io.regionfs.data.SmallRead;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.CachedAt;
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
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * Where this host gets the bytes of one sealed file: from the first peer that delivers, or else
 * from the file's source. A peer that has failed is not asked again. Safe for use by many threads.
 */
final class Upstream implements AutoCloseable {
  /** Up to this size, a file comes whole with one call, and no memory is exposed for it. */
  private static final int SMALL_BYTES = 256 << 10;

  /** After so many peers without the range, the file's home is quicker. An origin never is. */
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
  private final AtomicBoolean loading = new AtomicBoolean();
  private final AtomicInteger atOrigin = new AtomicInteger();

  private final Lock joining;

  /** By the keeper of the pieces. */
  private final Map<NodeId, Candidates> candidates = new ConcurrentHashMap<>();

  private final Map<CachedAt, PeerCopy> copies = new ConcurrentHashMap<>();

  private record Candidates(List<PeerCopy> bestFirst, long namedNanos) {}

  private final AtomicReference<@Nullable Region> source = new AtomicReference<>();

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
  }

  /** Reads a range within one piece to the start of the buffer. */
  void read(long offset, int length, TransferBuffer buffer) {
    batchUntil(offset + length).read(offset, length, buffer);
  }

  Batch batchUntil(long until) {
    return new Batch(until);
  }

  /** Reads that follow each other up to an offset. For one thread. */
  final class Batch {
    private final long until;

    /** The source's request then brings the rest too. */
    private boolean atSource;

    private Batch(long until) {
      this.until = until;
    }

    /** As {@link Upstream#read}. */
    void read(long offset, int length, TransferBuffer buffer) {
      long start = environment.nanos();
      if (isAllOfSmall(file, length) && readWhileJoining(buffer)) {
        return;
      }
      Range range = new Range(offset, length, until);
      atSource = atSource || !readPeers(range, buffer, start);
      try {
        if (atSource) {
          readSource(range, buffer, start);
        }
      } catch (FsException e) {
        if (e.errno() != Errno.EIO
            || file.hasOrigin()
            || !findLastCopies(range)
            || !readPeers(range, buffer, environment.nanos())) {
          throw e;
        }
        atSource = false;
      }
    }
  }

  /** How long ago this host, or one that it waits for, was reading the file's origin. */
  OptionalLong originIdleNanos() {
    return atOrigin.get() > 0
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

  private boolean readWhileJoining(TransferBuffer buffer) {
    if (number == 0 || candidates.containsKey(CHAIN)) {
      return false;
    }
    SmallRead read = peers.joinAndRead(file, number, buffer.address());
    if (read.arrived()) {
      files.counts().sourceBytes().add(file.size());
    } else if (!read.holders().isEmpty()) {
      joined(read.holders());
    }
    return read.arrived();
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
        files.counts().peerBytes().add(length);
        return true;
      }
      if (!peer.hasFailed()
          && --left == 0
          && !file.hasOrigin()
          && peers.living().contains(file.home())) {
        break;
      }
    }
    return false;
  }

  private void readSource(Range range, TransferBuffer buffer, long start) {
    long offset = range.offset();
    int length = range.length();
    byte[] small = isAllOfSmall(file, length) ? files.readSmallSource(file) : null;
    if (file.hasOrigin()) {
      atOrigin.incrementAndGet();
      try {
        files.origins().readOrigin(file.inode(), range, buffer, start);
      } finally {
        atOrigin.decrementAndGet();
      }
      files
          .origins()
          .loaded(
              file.inode(), CachedReplica.pieceAt(offset), ticket == 0 && !loading.getAndSet(true));
    } else if (!fill(file, buffer, small)) {
      source().read(offset, length, buffer, ReadSink.into(buffer, length));
    }
    files.counts().sourceBytes().add(length);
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
    return loading.get();
  }

  static boolean isSmall(Attributes file) {
    return file.size() <= SMALL_BYTES;
  }

  static boolean isAllOfSmall(Attributes file, int length) {
    return length == file.size() && isSmall(file);
  }

  /** Returns false unless these are all bytes of the file. */
  private static boolean fill(Attributes file, TransferBuffer buffer, byte @Nullable [] whole) {
    if (whole == null || whole.length != file.size()) {
      return false;
    }
    Memory.put(buffer.address(), whole, 0, whole.length);
    return true;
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
        known = candidatesOf(keeper.equals(CHAIN) ? join() : peers.loadAt(keeper, file.inode(), 0));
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

  private List<CachedAt> join() {
    if (files.isOnlyPrimary(file)) {
      return List.of();
    }
    boolean keeperLoads = file.hasOrigin() && (number == 0 || !files.origins().loadsItself());
    List<CachedAt> named = new ArrayList<>(peers.join(file, number, ticket, keeperLoads));
    if (number == 0 && file.hasOrigin() && isSmall(file)) {
      NodeId keeper =
          peers.keeperOf(file, 0); // it gets the file, because the next reader asks only there
      named.sort(Comparator.comparing(copy -> copy.getNode() != keeper.value()));
    } else if (number == 0 && named.size() > 1) { // otherwise all readers would ask the same peer
      Collections.rotate(named, environment.random().nextInt(named.size()));
    }
    return named;
  }

  /** As {@link SealedFiles#source}. It closes with this object. */
  @SuppressWarnings("MustBeClosedChecker") // closed in close()
  Region source() {
    Region known = source.get();
    if (known != null) {
      return known;
    }
    Region opened = files.source(file);
    known = source.compareAndExchange(null, opened);
    if (known == null) {
      return opened;
    }
    opened.close();
    return known;
  }

  @Override
  public void close() {
    copies.values().forEach(PeerCopy::close);
    Region opened = source.get();
    if (opened != null) {
      opened.close();
    }
  }
}
