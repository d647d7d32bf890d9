package io.regionfs.cache;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.regionfs.cache.copies.CachedCopy;
import io.regionfs.data.Origins.Range;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.OriginRead;
import java.time.Duration;

/**
 * The disk of a piece's keeper. A keeper normally reads its disk into its memory, where other hosts
 * find the piece as a peer's. They come here only if the keeper has given the piece no memory.
 */
record DiskSource(FetchContext context, Attributes file, OriginSource origin)
    implements PieceSource {
  @Override
  public boolean read(Range range, PieceTarget target, long since) {
    Peers peers = context.peers();
    boolean byPath = peers.keepers().followPath(file);
    if (!byPath && context.origins().disk() == null) {
      return false;
    }
    NodeId keeper = peers.keeperOf(file, CachedCopy.pieceAt(range.offset()));
    if (keeper.equals(peers.self())) {
      return readHere(range, target.address(), since);
    }
    Duration waited = Duration.ofNanos(context.environment().nanos() - since);
    boolean read =
        byPath
            && !peers.isSilent(keeper)
            && context
                .host()
                .origins()
                .readDisk(keeper, file.inode(), range, target.address(), waited);
    context.cached().counts().peerBytes().add(read ? range.length() : 0);
    return read;
  }

  /** For another host. Empty if that host has to ask the origin itself. */
  ByteString answer(OriginRead asked) {
    Range range = new Range(asked.getOffset(), asked.getLength(), asked.getUntil());
    long last = range.offset() + range.length() - 1;
    if (range.length() == 0 || CachedCopy.pieceAt(range.offset()) != CachedCopy.pieceAt(last)) {
      throw new FsException(Errno.EINVAL, "the range is not within one piece");
    }
    if (range.offset() >= CachedCopy.PIECE_BYTES) {
      origin.onMissCounted();
    }
    long address = Memory.allocate(range.length());
    try {
      return readHere(range, address, context.environment().nanos())
          ? UnsafeByteOperations.unsafeWrap(Memory.bytes(address, range.length()))
          : ByteString.EMPTY;
    } finally {
      Memory.free(address);
    }
  }

  /** Returns false if this host's disk neither has nor wants the piece. */
  private boolean readHere(Range range, long address, long since) {
    KeeperDisk disk = context.origins().disk();
    boolean read =
        disk != null
            && disk.read(file, range, address, (whole, to) -> origin.read(whole, to, since), since);
    if (read) {
      context.cached().counts().sourceBytes().add(range.length());
      origin.onLoaded(range);
    }
    return read;
  }
}
