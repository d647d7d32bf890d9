package io.regionfs.cache;

import io.regionfs.data.BackingFile;
import io.regionfs.data.ReadOnlyRegion;
import io.regionfs.data.ReadSink;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import java.time.Instant;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * An open sealed file. The first read begins a cached replica. Without room for one, or after its
 * eviction, reads go to the replicas of other hosts or to the file's source.
 */
final class SealedRegion extends ReadOnlyRegion {
  private static final long RELOAD_NANOS = TimeUnit.SECONDS.toNanos(10);

  private final SealedFiles files;
  private final CachedReplicas cached;
  private final Attributes file;
  private final Upstream upstream;

  /** Whether this open has been counted, and has had its chance of a replica. */
  private volatile boolean begun;

  private volatile long triedNanos;

  SealedRegion(SealedFiles files, CachedReplicas cached, Attributes file) {
    super(file);
    this.files = files;
    this.cached = cached;
    this.file = file;
    this.triedNanos = files.environment().nanos();
    this.upstream = new Upstream(files, file, 0, 0);
    CachedReplica replica = cached.find(file.inode());
    if (replica != null) {
      cached.onOpened(replica);
    }
    if (replica != null && replica.isWhole()) {
      begun = true;
      cached.counts().hits().increment();
    }
  }

  @Override
  public void read(long offset, int length, TransferBuffer staging, ReadSink sink) {
    int count = readable(offset, length, staging);
    if (count > 0 && !readCached(offset, count, staging)) {
      upstream.read(offset, count, staging);
    }
    sink.accept(staging.address(), count);
  }

  @Override
  public void prepare() {
    // Many opens may wait for a slow origin, so they wait without a buffer.
    if (size() > 0 && !hasStart(cached.find(file.inode())) && !hasStart(fetched(0, 1))) {
      files.withBuffer(buffer -> upstream.read(0, 1, buffer));
    }
    files.origins().opened(file.inode());
  }

  private static boolean hasStart(@Nullable CachedReplica replica) {
    return replica != null && replica.has(0);
  }

  private long size() {
    return file.size();
  }

  private boolean readCached(long offset, int length, TransferBuffer staging) {
    CachedReplica replica = fetched(offset, length);
    return replica != null && replica.read(offset, length, staging);
  }

  /** Returns the replica once it has the range, or was evicted; null if this host gets none. */
  private @Nullable CachedReplica fetched(long offset, int length) {
    if (!begun) {
      var unused = files.begin(file, 0);
      countMiss();
    }
    CachedReplica replica = cached.find(file.inode());
    if (replica == null && file.hasOrigin()) {
      replica = beginAgain(offset);
    }
    if (replica != null && !replica.isWhole()) {
      Fetch fetch = files.fetchOf(replica);
      fetch.await(fetch.need(offset, length));
    }
    return replica;
  }

  /**
   * An origin is slow, so a file that stays open is loaded again: when it is read from its start,
   * or after a while. Two files that do not fit together must not evict each other with each read.
   */
  private @Nullable CachedReplica beginAgain(long offset) {
    if (offset != 0 && files.environment().nanos() - triedNanos < RELOAD_NANOS) {
      return null;
    }
    triedNanos = files.environment().nanos();
    return files.begin(file, 0);
  }

  private synchronized void countMiss() {
    if (!begun) {
      cached.counts().misses().increment();
      begun = true;
    }
  }

  @Override
  public @Nullable BackingFile passThrough() {
    CachedReplica replica = cached.find(file.inode());
    return replica == null ? null : replica.passThrough();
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
  public void close() {
    upstream.close();
  }
}
