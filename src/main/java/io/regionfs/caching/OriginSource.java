package io.regionfs.caching;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.memory.OriginReader;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.OriginRegion;
import io.regionfs.memory.Region;
import io.regionfs.memory.SmallRead;
import io.regionfs.net.rpc.Payload;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.OriginRead;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** The origin of a cache's file, and the disks of its keepers. */
final class OriginSource implements PieceSource {
  private final FetchContext context;
  private final Attributes file;
  private final long ticket;
  private final boolean tolerant;
  private final AtomicBoolean missed = new AtomicBoolean();
  private final AtomicInteger reading = new AtomicInteger();

  /**
   * @param tolerant whether it reads as {@link OriginReader#readTolerantly} does
   */
  OriginSource(FetchContext context, Attributes file, long ticket, boolean tolerant) {
    this.tolerant = tolerant;
    this.context = context;
    this.file = file;
    this.ticket = ticket;
  }

  @Override
  public List<CachedAt> join(long number) {
    CachedCopy own = number == 0 ? null : context.cached().find(file);
    boolean keeperLoads = own == null || !own.isOfWholePrefetch() || own.pathHash() != 0;
    // With a ticket, the keeper would admit all pieces, and so the holes too.
    boolean dense = context.origins().holesOf(file).isEmpty();
    return context.peers().join(file, number, dense ? ticket : 0, keeperLoads);
  }

  /** A keeper that lacks the file loads it meanwhile. A link of a chain has to join instead. */
  @Override
  public SmallRead readAtTracker(long number, Payload bytes) {
    Peers peers = context.peers();
    boolean arrived =
        number == 0 && ticket == 0 && peers.readSmall(file, peers.keeperOf(file, 0), bytes);
    context.cached().counts().peerBytes().add(arrived ? file.size() : 0);
    return new SmallRead(arrived, List.of());
  }

  /**
   * A keeper normally reads its disk into its memory, where other hosts find the piece as a peer's.
   * They ask for its disk only if the keeper has given the piece no memory.
   */
  @Override
  public boolean readDisk(Range range, PieceTarget target, long since) {
    if (tolerant) {
      return false;
    }
    Peers peers = context.peers();
    boolean byPath = peers.keepers().followPath(file);
    if (!byPath && context.origins().disk() == null) {
      return false;
    }
    NodeId keeper = peers.keeperOf(file, CachedCopy.pieceAt(range.offset()));
    if (keeper.equals(peers.self())) {
      return readOwnDisk(range, target.address(), since);
    }
    Duration waited = Duration.ofNanos(context.environment().nanos() - since);
    boolean read =
        byPath
            && !peers.isSilent(keeper)
            && context
                .host()
                .origins()
                .readDisk(keeper, file.inode(), range, target.address(), waited);
    context.cached().counts().peerBytes().add(read ? range.length() : 0);
    return read;
  }

  /** Empty if the other host has to ask the origin itself. */
  ByteString readDiskForPeer(OriginRead asked) {
    Range range = new Range(asked.getOffset(), asked.getLength(), asked.getUntil());
    long last = range.offset() + range.length() - 1;
    if (range.length() == 0 || CachedCopy.pieceAt(range.offset()) != CachedCopy.pieceAt(last)) {
      throw new FsException(Errno.EINVAL, "the range is not within one piece");
    }
    if (range.offset() >= CachedCopy.PIECE_BYTES) {
      missed.set(true); // the read of the first piece has counted the miss
    }
    long address = RawMemory.allocate(range.length());
    try {
      return readOwnDisk(range, address, context.environment().nanos())
          ? UnsafeByteOperations.unsafeWrap(RawMemory.bytes(address, range.length()))
          : ByteString.EMPTY;
    } finally {
      RawMemory.free(address);
    }
  }

  /** Returns whether this host's disk has the piece in the end. */
  boolean storeOnDisk(int piece, long until) {
    KeeperDisk disk = context.origins().disk();
    return disk != null
        && disk.store(
            file,
            piece,
            until,
            (whole, to) -> readOrigin(whole, to, context.environment().nanos()));
  }

  /** Returns false if this host's disk neither has nor wants the piece. */
  private boolean readOwnDisk(Range range, long address, long since) {
    KeeperDisk disk = context.origins().disk();
    boolean read =
        disk != null
            && disk.read(file, range, address, (whole, to) -> readOrigin(whole, to, since), since);
    if (read) {
      context.cached().counts().sourceBytes().add(range.length());
      onLoaded(range);
    }
    return read;
  }

  @Override
  public void read(Range range, PieceTarget target, long since) {
    if (tolerant) {
      Duration waited = Duration.ofNanos(context.environment().nanos() - since);
      context.host().origins().readTolerantly(file.inode(), range, target.address(), waited);
    } else {
      readOrigin(range, target.address(), since);
      onLoaded(range);
    }
  }

  /** Reads this version. */
  private void readOrigin(Range range, long address, long since) {
    long now = context.environment().nanos();
    boolean asked;
    reading.incrementAndGet();
    try {
      asked = context.origins().read(file, range, address, since);
    } finally {
      reading.decrementAndGet();
    }
    if (asked && range.offset() == 0) { // later bytes may come from an earlier request
      context.origins().versions().onConfirmed(file.inode(), now);
    }
    if (ticket == 0 && !missed.getAndSet(true)) {
      context.origins().missed(file.inode());
    }
  }

  /** The range has come from no other host's memory. */
  private void onLoaded(Range range) {
    CachedCopy own = context.cached().find(file);
    if (own != null) {
      context.cached().onLoadFromOrigin(own, CachedCopy.pieceAt(range.offset()));
    }
  }

  boolean isBeingRead() {
    return reading.get() > 0;
  }

  /** Whether a program has needed bytes that no peer had. */
  boolean wasMissed() {
    return missed.get();
  }

  @Override
  public boolean isQuick() {
    return false;
  }

  @Override
  public Region region() {
    return new OriginRegion(file, context.host().origins(), false);
  }
}
