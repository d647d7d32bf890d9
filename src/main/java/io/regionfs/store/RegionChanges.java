package io.regionfs.store;

import io.regionfs.data.PageRuns;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.proto.ChangeWord;
import io.regionfs.proto.WriteLeaseEnd;
import io.regionfs.replication.PrimaryReplica;
import io.regionfs.replication.WriteLeaseHolder;
import java.time.Instant;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Everything that changes a region at its home. If other hosts have copies of the region, {@link
 * PrimaryReplica} changes these too.
 */
public final class RegionChanges {
  private final LentRegion region;

  private final KnownAppends appends;

  /** Whether this is a copy of a region of another home. */
  private final boolean isCopy;

  /** Null: no other host has a copy. */
  private volatile @Nullable PrimaryReplica copies;

  RegionChanges(LentRegion region, KnownAppends appends, boolean isCopy) {
    this.region = region;
    this.appends = appends;
    this.isCopy = isCopy;
  }

  public @Nullable PrimaryReplica copies() {
    return copies;
  }

  public void copies(@Nullable PrimaryReplica now) {
    copies = now;
  }

  /**
   * Notes whether the region should have copies, also for the next process. If it should, its file
   * is not given to the kernel.
   */
  public void wantCopies(boolean now) {
    region.transit().wantCopies(now);
  }

  boolean areCopiesWanted() {
    return copies != null || region.slot().wantsCopies();
  }

  /**
   * To be called before a program reads here.
   *
   * @throws FsException EAGAIN if another host may be the region's home by now
   */
  public void requireHome() {
    PrimaryReplica at = copies;
    if (at != null) {
      at.requireHome();
    }
  }

  /**
   * Whether what is read now is on all copies too, and this host is still the home. To be asked
   * under the region's lock.
   */
  boolean mayBeRead() {
    PrimaryReplica at = copies;
    return at == null || (at.isHome() && !at.writer().isExclusive());
  }

  /** Ends an exclusive write lease, so that programs of this host may read. */
  void endExclusiveWrites() {
    PrimaryReplica at = copies;
    if (at != null) {
      at.writer().endExclusive();
    }
  }

  /**
   * The region was exposed to a host, which does not know it yet. Ends an exclusive write lease of
   * another one.
   */
  public void exposedTo(NodeId host) {
    region.readers().add(host);
    if (!isLentTo(host)) {
      endExclusiveWrites();
    }
  }

  private boolean isLentTo(NodeId host) {
    PrimaryReplica at = copies;
    return at != null && at.writer().isLentTo(host);
  }

  public void write(long offset, long length, MemoryBytes.Source source) {
    PrimaryReplica at = copies;
    if (at == null) {
      region.write(offset, length, source);
    } else {
      at.write(offset, length, source);
    }
  }

  /**
   * The caller has the turn to append.
   *
   * @param id as in {@link io.regionfs.data.Region#append(io.regionfs.data.TransferBuffer, int,
   *     int, long)}
   */
  public long append(long length, MemoryBytes.Source source, long id) {
    PrimaryReplica at = copies;
    if (at != null) {
      return at.append(length, source, id);
    }
    return isCopy ? appendOnce(length, source, id) : appendHere(length, source, id);
  }

  private long appendHere(long length, MemoryBytes.Source source, long id) {
    Long done = appends.find(id);
    return done != null ? done : region.append(length, source);
  }

  /** When this copy replaces the home, either the append is known, or nothing was appended. */
  private long appendOnce(long length, MemoryBytes.Source source, long id) {
    synchronized (appends) {
      long offset = appendHere(length, source, id);
      appends.add(id, offset);
      return offset;
    }
  }

  public KnownAppends appends() {
    return appends;
  }

  public void overwrite(long offset, PageRuns runs, long address) {
    PrimaryReplica at = copies;
    if (at == null) {
      region.overwrites().overwrite(offset, runs, address);
    } else {
      at.overwrite(offset, runs, address);
    }
  }

  public void truncate(long size) {
    PrimaryReplica at = copies;
    if (at == null) {
      region.shape().truncate(size);
    } else {
      at.truncate(size);
    }
  }

  /** Makes the size at least {@code size}. */
  public void extend(long size) {
    if (copies != null) {
      throw new FsException(Errno.EOPNOTSUPP, "striped files have no copies");
    }
    region.shape().extend(size);
  }

  public void allocate(FallocateMode mode, long offset, long length) {
    PrimaryReplica at = copies;
    if (at == null) {
      region.shape().allocate(mode, offset, length);
    } else {
      at.allocate(mode, offset, length);
    }
  }

  public void setModified(Instant mtime) {
    PrimaryReplica at = copies;
    if (at == null) {
      region.lentSlot().setModified(mtime);
    } else {
      at.setModified(mtime);
    }
  }

  /**
   * Lets another host write to all copies itself. Returns where they are; none if there is no lease
   * now.
   */
  public WriteLeaseHolder.Grant lend(NodeId host, long lease) {
    PrimaryReplica at = copies;
    return at == null
        ? WriteLeaseHolder.Grant.NONE
        : at.writer().lend(new WriteLeaseHolder.Holder(host, lease));
  }

  /** A host returns the lease that it had from {@link #lend}. */
  public void returned(WriteLeaseEnd end) {
    PrimaryReplica at = copies;
    if (at != null) {
      at.writer().returned(end.getNumber(), end.getComplete());
    }
  }

  /** Carries out a call that is a part of a write under a lease. ESTALE if the lease has ended. */
  public <T> T callOfWriter(long lease, Supplier<T> call) {
    PrimaryReplica at = copies;
    if (at == null) {
      throw new FsException(Errno.ESTALE, "the region has no copies any more");
    }
    return at.writer().call(lease, call);
  }

  public long changeWord(ChangeWord ask) {
    if (copies != null) {
      throw new FsException(Errno.EOPNOTSUPP, "the file has copies at other hosts");
    }
    return region.words().change(ask);
  }
}
