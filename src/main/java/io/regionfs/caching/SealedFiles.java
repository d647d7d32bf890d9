package io.regionfs.caching;

import com.google.errorprone.annotations.MustBeClosed;
import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.caching.copies.CachedCopy;
import io.regionfs.caching.pins.PinnedDirectories;
import io.regionfs.memory.DirectoryPins;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.SealedCache;
import io.regionfs.memory.server.CacheHandler;
import io.regionfs.proto.CacheCall;
import io.regionfs.proto.OriginRead;

/**
 * The sealed files that this host uses. This class only assembles the package: programs get a
 * {@link SealedRegion}, and {@link CacheCalls} answers other hosts. Safe for use by many threads.
 */
public final class SealedFiles implements SealedCache, AutoCloseable {
  private final FetchContext context;
  private final Fetches fetches;
  private final PieceAdmission admission;
  private final LoosePieces loose;
  private final Prefetches prefetches;
  private final CopyAudit audit;
  private final CacheCalls calls;
  private final PinnedDirectories pins;

  public SealedFiles(CacheHost host) {
    FetchPool pool = new FetchPool(host);
    Peers peers = new Peers(host, pool);
    this.context =
        new FetchContext(host, pool, peers, new OriginFiles(host, pool, peers.keepers()));
    this.fetches = new Fetches(context);
    this.admission = new PieceAdmission(context, fetches);
    this.loose = new LoosePieces(context, fetches);
    this.prefetches = new Prefetches(context, fetches);
    this.audit = new CopyAudit(context, fetches, prefetches);
    this.calls = new CacheCalls(context, fetches, admission, audit, prefetches);
    this.pins =
        new PinnedDirectories(
            host.self(),
            host.metadata(),
            host.memory(),
            host.cached(),
            files -> calls.answer(CacheCall.newBuilder().setPrefetch(files).build()));
    pool.whenBufferIsIdle(audit::onUse);
    fetches.whenAdmitted(audit::onAdmitted);
    host.cached().whenNoRoomIsLeft(pool::freeBuffers);
    host.cached().whenEvicted(audit::onEvicted);
    host.metadata().whenNodesChange(audit::onNodesChanged);
    host.memory().whenRemoved(peers.tracker()::onRegionRemoved);
  }

  public CacheHandler calls() {
    return calls;
  }

  public DirectoryPins pins() {
    return pins;
  }

  public OriginFiles origins() {
    return context.origins();
  }

  @Override
  @MustBeClosed
  public Region open(Attributes file) {
    return context.host().needsNoCopy(file)
        ? context.host().regions().open(file.inode(), file.layout(), false)
        : new SealedRegion(context, fetches, admission, loose, file, true);
  }

  @Override
  public void countOpen(Attributes file) {
    CachedCopy copy = context.cached().find(file);
    if (copy != null && copy.isWhole()) {
      context.cached().counts().hits().increment();
    }
  }

  @Override
  @MustBeClosed
  public Region openExactly(Attributes file) {
    return new SealedRegion(context, fetches, admission, loose, file, false);
  }

  /** Reads at most a piece of a cache's file for a program without a mount, or from the disk. */
  public ByteString read(Attributes file, OriginRead range) {
    if (range.getFromDisk()) {
      return new OriginSource(context, file, 0, false).readDiskForPeer(range);
    }
    byte[] bytes = new byte[range.getLength()];
    ReadSink sink = (address, length) -> RawMemory.get(address, bytes, 0, length);
    try (Region region = open(file)) {
      if (range.getOpens()) {
        region.prepare(false);
      }
      context
          .pool()
          .withBuffer(buffer -> region.read(range.getOffset(), bytes.length, buffer, sink));
    }
    return UnsafeByteOperations.unsafeWrap(bytes);
  }

  /** Tells the hosts that cache this host's files that it ends in order, before its lease does. */
  public void leave() {
    audit.departures().leave();
  }

  @Override
  public void close() {
    pins.close();
    audit.close();
    prefetches.close();
    context.pool().close();
    fetches.abandon();
  }
}
