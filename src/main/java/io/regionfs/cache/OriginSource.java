package io.regionfs.cache;

import io.regionfs.cache.copies.CachedCopy;
import io.regionfs.data.OriginRegion;
import io.regionfs.data.Origins;
import io.regionfs.data.Origins.Range;
import io.regionfs.data.Region;
import io.regionfs.data.SmallRead;
import io.regionfs.model.Attributes;
import io.regionfs.proto.CachedAt;
import io.regionfs.rpc.Payload;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** The origin of a cache's file. */
final class OriginSource implements PieceSource.Last {
  private final FetchContext context;
  private final Attributes file;
  private final long ticket;
  private final boolean tolerant;
  private final AtomicBoolean missed = new AtomicBoolean();
  private final AtomicInteger reading = new AtomicInteger();

  /**
   * @param tolerant whether it reads as {@link Origins#readTolerantly} does
   */
  OriginSource(FetchContext context, Attributes file, long ticket, boolean tolerant) {
    this.tolerant = tolerant;
    this.context = context;
    this.file = file;
    this.ticket = ticket;
  }

  @Override
  public List<CachedAt> join(long number) {
    CachedCopy own = number == 0 ? null : context.cached().find(file.inode());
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

  @Override
  public boolean read(Range range, PieceTarget target, long since) {
    if (tolerant) {
      Duration waited = Duration.ofNanos(context.environment().nanos() - since);
      context.host().origins().readTolerantly(file.inode(), range, target.address(), waited);
    } else {
      read(range, target.address(), since);
      onLoaded(range);
    }
    return true;
  }

  /** Reads this version. */
  void read(Range range, long address, long since) {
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
  void onLoaded(Range range) {
    CachedCopy own = context.cached().find(file.inode());
    if (own != null) {
      context.cached().onLoadFromOrigin(own, CachedCopy.pieceAt(range.offset()));
    }
  }

  /** Another source has counted the miss of this open. */
  void onMissCounted() {
    missed.set(true);
  }

  boolean isTolerant() {
    return tolerant;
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
    return new OriginRegion(file, context.host().origins());
  }
}
