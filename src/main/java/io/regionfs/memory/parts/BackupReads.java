package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.TransferBuffer;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Lock;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads a replicated file from backups while nobody writes it, so that readers spread over its
 * replicas. A read is right if one lease on the file has lasted through both of these steps:
 *
 * <ol>
 *   <li>The primary names the backups that have exactly its bytes.
 *   <li>This host reads such a backup.
 * </ol>
 *
 * <p>No host can open the file for writing before that lease has ended. After any failure, reads go
 * to the primaries until the next lease. Safe for use by many threads.
 */
final class BackupReads {
  private static final Logger LOG = LoggerFactory.getLogger(BackupReads.class);

  /** Asking for the lease would slow down each small read of a file that is being written. */
  private static final long PRIMARIES_NANOS = TimeUnit.MILLISECONDS.toNanos(2);

  private final Environment environment;
  private final InodeId inode;
  private final ClusterRegions regions;
  private final LongSupplier lease;
  private final Lock choosing;
  private volatile long primariesUntil;
  private volatile Choice choice = new Choice(Region.NO_LEASE, null);

  /**
   * @param replicas null: the primaries are read
   */
  private record Choice(long lease, @Nullable Region replicas) {}

  /**
   * @param lease as in {@link Region#readsUnder}
   */
  BackupReads(InodeId inode, ClusterRegions regions, LongSupplier lease) {
    this.environment = regions.environment();
    this.choosing = environment.newLock();
    this.primariesUntil = environment.nanos();
    this.inode = inode;
    this.regions = regions;
    this.lease = lease;
  }

  /** Returns false if the primaries have to be read. */
  boolean read(long offset, int length, TransferBuffer bounceBuffer, ReadSink sink) {
    if (primariesUntil - environment.nanos() > 0 || length > bounceBuffer.capacity()) {
      return false;
    }
    long held = lease.getAsLong();
    if (held == Region.NO_LEASE) {
      return stayWithPrimaries();
    }
    int count;
    try {
      Region replicas = replicasUnder(held);
      if (replicas == null) {
        return stayWithPrimaries();
      }
      count = ReadSink.readInto(replicas, offset, length, bounceBuffer);
    } catch (PartFailure e) {
      return failed(held, e.failure());
    } catch (FsException e) {
      return failed(held, e);
    }
    if (lease.getAsLong() != held) {
      return false;
    }
    sink.accept(bounceBuffer.address(), count);
    return true;
  }

  private boolean stayWithPrimaries() {
    primariesUntil = environment.nanos() + PRIMARIES_NANOS;
    return false;
  }

  private @Nullable Region replicasUnder(long held) {
    if (choice.lease != held && choosing.tryLock()) { // other threads read the primaries meanwhile
      try {
        choice = new Choice(held, regions.openReplicas(inode));
      } finally {
        choosing.unlock();
      }
    }
    Choice now = choice;
    return now.lease == held ? now.replicas : null;
  }

  private boolean failed(long held, FsException why) {
    if (why.errno() == Errno.EINTR) {
      throw why;
    }
    LOG.debug("file {} is read from its primaries: {}", inode, why.getMessage());
    choice = new Choice(held, null);
    return false;
  }
}
