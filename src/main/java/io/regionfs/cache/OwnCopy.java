package io.regionfs.cache;

import io.regionfs.data.Origins.Range;
import io.regionfs.data.ReadSink;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.FsException;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import org.jspecify.annotations.Nullable;

/** This host's replica of a file, if it has one. A read waits for a piece that is admitted. */
record OwnCopy(SealedFiles files, CachedReplicas cached, Attributes file) implements PieceSource {
  @Override
  public boolean read(Range range, TransferBuffer buffer, long since) {
    return lend(range, buffer, ReadSink.into(buffer, range.length()));
  }

  /** As {@link CachedReplica#lend}. */
  boolean lend(Range range, TransferBuffer staging, ReadSink sink) {
    CachedReplica replica = fetched(range.offset());
    if (replica == null || !replica.lend(range.offset(), range.length(), staging, sink)) {
      return false;
    }
    cached.onRead(replica, CachedReplica.pieceAt(range.offset()), range.length());
    return true;
  }

  /** Returns the replica once it does not await the piece at this offset; null if there is none. */
  @Nullable CachedReplica fetched(long offset) {
    CachedReplica replica = cached.find(file.inode());
    try {
      if (replica != null && replica.awaitsAny() && Upstream.isSmall(file)) {
        files.fetchOf(replica).fetchNow(0); // two changes of threads would cost as much as the call
      } else if (replica != null && replica.awaitsAny()) {
        files.await(file.inode(), files.fetchOf(replica).need(offset, 1));
      }
    } catch (FsException e) {
      if (!Fetch.mayBePartlyLost(file, e)) {
        throw e;
      }
    }
    return replica;
  }
}
