package io.regionfs.cache;

import io.regionfs.data.BackingFile;
import io.regionfs.data.OffsetChecks;
import io.regionfs.data.PageRuns;
import io.regionfs.data.ReadSink;
import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.RegionStat;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * An open sealed file. The first read begins a cached replica. Without room for one, or after its
 * eviction, reads go to the replicas of other hosts or to the file's source.
 */
final class SealedRegion implements Region {
  private final SealedFiles files;
  private final CachedReplicas cached;
  private final Attributes file;
  private final Upstream upstream;

  /** Whether this open has been counted, and has had its chance of a replica. */
  private volatile boolean begun;

  SealedRegion(SealedFiles files, CachedReplicas cached, Attributes file) {
    this.files = files;
    this.cached = cached;
    this.file = file;
    this.upstream = new Upstream(files, file, 0);
    CachedReplica replica = cached.find(file.inode());
    if (replica != null) {
      cached.used(replica);
    }
    if (replica != null && replica.isWhole()) {
      begun = true;
      cached.counts().hits().increment();
    }
  }

  @Override
  public void read(long offset, int length, TransferBuffer staging, ReadSink sink) {
    OffsetChecks.checkOffset(offset);
    int count = (int) Math.max(0, Math.min(Math.min(length, staging.capacity()), size() - offset));
    if (count > 0 && !readCached(offset, count, staging)) {
      upstream.read(offset, count, staging);
    }
    sink.accept(staging.address(), count);
  }

  private long size() {
    return file.size();
  }

  private boolean readCached(long offset, int length, TransferBuffer staging) {
    if (!begun) {
      begin();
    }
    CachedReplica replica = cached.find(file.inode());
    if (replica == null) {
      return false;
    }
    if (!replica.isWhole()) {
      Fetch fetch = files.fetchOf(replica);
      fetch.await(fetch.need(offset, length));
    }
    return replica.read(offset, length, staging);
  }

  private synchronized void begin() {
    if (!begun) {
      cached.counts().misses().increment();
      var unused = files.begin(file, 0);
      begun = true;
    }
  }

  @Override
  public @Nullable BackingFile passThrough() {
    CachedReplica replica = cached.find(file.inode());
    return replica == null ? null : replica.passThrough();
  }

  @Override
  public RegionStat stat() {
    return new RegionStat(size(), file.allocatedBytes(), file.mtime(), file.ctime());
  }

  @Override
  public long seek(long offset, boolean hole) {
    if (offset >= size()) {
      throw new FsException(Errno.ENXIO, "nothing to be found from " + offset);
    }
    if (file.allocatedBytes() >= size()) {
      return hole ? size() : offset;
    }
    return upstream.source().seek(offset, hole);
  }

  @Override
  public void setModified(Instant mtime) {
    upstream.source().setModified(mtime);
  }

  @Override
  public void noEarlierThan(Instant time) {}

  @Override
  public void write(long offset, TransferBuffer source, int position, int length) {
    throw sealed();
  }

  @Override
  public void overwrite(long offset, TransferBuffer source, int position, PageRuns runs) {
    throw sealed();
  }

  @Override
  public long append(TransferBuffer source, int position, int length) {
    throw sealed();
  }

  @Override
  public void truncate(long size) {
    throw sealed();
  }

  @Override
  public void allocate(FallocateMode mode, long offset, long length) {
    throw sealed();
  }

  private FsException sealed() {
    return new FsException(Errno.EPERM, "file " + file.inode() + " is sealed");
  }

  @Override
  public void close() {
    upstream.close();
  }
}
