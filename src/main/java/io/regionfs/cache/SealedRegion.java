package io.regionfs.cache;

import io.regionfs.data.BackingFile;
import io.regionfs.data.Origins.Range;
import io.regionfs.data.ReadOnlyRegion;
import io.regionfs.data.ReadSink;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.Memory;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/**
 * An open sealed file. A read waits for the pieces that {@link PieceAdmission} gets memory for. Of
 * other pieces it fetches only its own bytes, from other hosts' replicas or the file's source.
 */
final class SealedRegion extends ReadOnlyRegion {
  private final SealedFiles files;
  private final CachedReplicas cached;
  private final Attributes file;
  private final OwnCopy own;
  private final Upstream upstream;

  /** Is used while this host has no replica. */
  private final KeeperReads.@Nullable Reader atKeeper;

  /** Whether this open has been counted. */
  private final AtomicBoolean counted = new AtomicBoolean();

  private volatile boolean paged;
  private volatile boolean closed;

  SealedRegion(SealedFiles files, KeeperReads smallFiles, Attributes file) {
    super(file);
    this.files = files;
    this.cached = files.cached();
    this.file = file;
    this.own = new OwnCopy(files, cached, file);
    this.upstream = new Upstream(files, file, 0, 0);
    this.atKeeper = smallFiles.open(file, upstream);
    CachedReplica replica = cached.find(file.inode());
    if (replica != null) {
      cached.onOpened(replica);
    }
    if (replica != null && replica.isWhole()) {
      counted.set(true);
      cached.counts().hits().increment();
    }
  }

  @Override
  public void read(long offset, int length, TransferBuffer staging, ReadSink sink) {
    read(offset, readable(offset, length, staging), staging, sink, false);
  }

  /**
   * @param lends whether the sink may get a replica's own memory, as {@link CachedReplica#lend}
   *     says
   */
  private void read(long offset, int count, TransferBuffer staging, ReadSink sink, boolean lends) {
    if (count > 0) {
      countMiss();
      if (atKeeper != null && atKeeper.tryRead(offset, count, sink, lends)) {
        return;
      }
      files.admission().onRead(file, offset, count);
    }
    // Each part arrives at the start of the buffer, so the last one comes first.
    for (long end = offset + count, start; end > offset; end = start) {
      start = Math.max(offset, CachedReplica.startOf(CachedReplica.pieceAt(end - 1)));
      Range part = new Range(start, (int) (end - start));
      boolean direct = lends && part.length() == count;
      if (direct && own.lend(part, staging, sink)) {
        return;
      }
      if (direct || !own.read(part, staging, files.environment().nanos())) {
        upstream.read(start, part.length(), staging);
      }
      if (start > offset) {
        Memory.copy(staging.address(), staging.address() + start - offset, part.length());
      }
    }
    sink.accept(staging.address(), count);
  }

  @Override
  public void readPages(long offset, int length, TransferBuffer staging, ReadSink sink) {
    int count = readable(offset, length, staging);
    read(offset, count, staging, sink, true);
    if (file.size() >= CachedReplica.PIECE_BYTES) {
      paged = true;
      cached.onPaged(file, offset, count);
      if (closed) { // the kernel has had its answer
        cached.onClosed(file);
      }
    }
  }

  @Override
  public void prepare(boolean warm) {
    CachedReplica replica = cached.find(file.inode());
    if (file.size() > 0 && (replica == null || !replica.isWhole())) {
      countMiss();
      if (atKeeper == null || replica != null || !atKeeper.tryPrepare(warm)) {
        checkVersion(warm);
      }
    }
    files.origins().opened(file.inode());
  }

  /** Unless some host has all of this version, the open has to notice a change at the origin. */
  private void checkVersion(boolean warm) {
    long start = files.environment().nanos();
    files.admission().onOpen(file, warm);
    CachedReplica before = cached.find(file.inode());
    boolean loadsNow = before != null && before.awaits(0);
    CachedReplica replica = own.fetched(0);
    if (replica != null && replica.isWhole()) {
      return;
    }
    PeerCopy peer = upstream.awaitPeer(0);
    if (peer == null && (replica == null || !replica.has(0))) {
      files.origins().checkVersion(file.inode(), start);
    } else if (peer == null ? !(loadsNow && files.origins().keeps(file, 0)) : !peer.isWhole()) {
      files.origins().checkVersionIfReachable(file.inode(), start);
    }
  }

  private void countMiss() {
    if (!counted.get() && !counted.getAndSet(true)) {
      cached.counts().misses().increment();
    }
  }

  @Override
  public @Nullable BackingFile passThrough() {
    CachedReplica replica = cached.find(file.inode());
    return replica == null ? null : replica.passThrough();
  }

  @Override
  public long seek(long offset, boolean hole) {
    if (offset >= file.size()) {
      throw new FsException(Errno.ENXIO, "nothing to be found from " + offset);
    }
    if (file.allocatedBytes() >= file.size()) {
      return hole ? file.size() : offset;
    }
    return upstream.last().region().seek(offset, hole);
  }

  @Override
  public void setModified(Instant mtime) {
    upstream.last().region().setModified(mtime);
  }

  @Override
  public void close() {
    closed = true;
    if (atKeeper != null) {
      atKeeper.close();
    }
    if (paged) {
      cached.onClosed(file);
    }
    upstream.close();
  }
}
