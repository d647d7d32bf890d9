package io.regionfs.cache;

import io.regionfs.data.Origins.Range;
import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.proto.CachedAt;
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
    boolean keeperLoads = number == 0 || !files.origins().loadsItself(file.inode());
    return files.peers().join(file, number, ticket, keeperLoads);
  }

  @Override
  public boolean read(Range range, TransferBuffer buffer, long since) {
    reading.incrementAndGet();
    try {
      files.origins().read(file.inode(), range, buffer, since);
    } finally {
      reading.decrementAndGet();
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
    return files.origins().region(file);
  }
}
