package io.regionfs.cache;

import io.regionfs.data.OriginRegion;
import io.regionfs.data.Origins.Range;
import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.proto.CachedAt;
import io.regionfs.store.CachedReplica;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** The origin of a cache's file. */
final class OriginSource implements PieceSource.Last {
  private final SealedFiles files;
  private final Attributes file;
  private final long ticket;
  private final AtomicBoolean missed = new AtomicBoolean();
  private final AtomicInteger reading = new AtomicInteger();

  OriginSource(SealedFiles files, Attributes file, long ticket) {
    this.files = files;
    this.file = file;
    this.ticket = ticket;
  }

  @Override
  public List<CachedAt> join(long number) {
    CachedReplica own = number == 0 ? null : files.cached().find(file.inode());
    boolean keeperLoads = own == null || !own.isOfWholePrefetch();
    return files.peers().join(file, number, ticket, keeperLoads);
  }

  @Override
  public boolean read(Range range, TransferBuffer buffer, long since) {
    long now = files.environment().nanos();
    reading.incrementAndGet();
    try {
      files
          .host()
          .origins()
          .read(file.inode(), range, buffer.address(), Duration.ofNanos(now - since));
    } finally {
      reading.decrementAndGet();
    }
    if (range.offset() == 0) { // later bytes may come from an earlier request
      files.origins().versions().onConfirmed(file.inode(), now);
    }
    CachedReplica own = files.cached().find(file.inode());
    if (own != null) {
      files.cached().onLoadFromOrigin(own, CachedReplica.pieceAt(range.offset()));
    }
    if (ticket == 0 && !missed.getAndSet(true)) {
      files.origins().missed(file.inode());
    }
    return true;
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
    return new OriginRegion(file, files.host().origins());
  }
}
