package io.regionfs.cache;

import io.regionfs.data.Origins.Range;
import io.regionfs.data.ReadSink;
import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.WantRange;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The replica of another host, which may lack any piece. Safe for use by many threads. */
final class PeerCopy implements PieceSource, AutoCloseable {
  /** A peer may take this long to get a range itself, beyond the time that an origin takes. */
  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(20);

  private final SealedFiles files;
  private final Peers peers;
  private final Attributes file;
  private final CachedAt replica;
  private final NodeId host;
  private volatile Region region;
  private final AtomicLong evictedPieces = new AtomicLong();
  private volatile boolean whole;
  private volatile boolean failed;
  private volatile @Nullable Long atOriginNanos;

  PeerCopy(SealedFiles files, Attributes file, CachedAt replica) {
    this.files = files;
    this.peers = files.peers();
    this.file = file;
    this.replica = replica;
    this.host = new NodeId(replica.getNode());
    this.region = open();
  }

  @SuppressWarnings("MustBeClosedChecker") // closed when it is replaced, or by close()
  private Region open() {
    return peers.regions().openCopy(file.inode(), host, replica.getNumber());
  }

  boolean isAt(NodeId other) {
    return host.equals(other);
  }

  /** As of its last answer. */
  boolean isWhole() {
    return whole;
  }

  /** Its {@link Upstream#originIdleNanos}. That time grows if hosts wait for each other. */
  OptionalLong originIdleNanos() {
    Long at = atOriginNanos;
    return at == null ? OptionalLong.empty() : OptionalLong.of(files.environment().nanos() - at);
  }

  /** If so, it is not to be asked again. */
  boolean hasFailed() {
    return failed;
  }

  @Override
  public boolean read(Range range, TransferBuffer buffer, long since) {
    int length = range.length();
    try {
      boolean small = Upstream.isAllOfSmall(file, length) && !peers.isSilent(host);
      if (small && readSmall(buffer)) {
        return true;
      }
      if (!await(range, 0, since)) {
        return false;
      }
      if (!small || !readSmall(buffer)) {
        region.read(range.offset(), length, buffer, ReadSink.into(buffer, length));
      }
      return true;
    } catch (FsException e) {
      peers.failed(host, e);
      whole = false; // it may have evicted only this piece, which the next question tells
      return false;
    }
  }

  private boolean readSmall(TransferBuffer buffer) {
    return peers.regions().readSmallCached(file, host, buffer.address());
  }

  /**
   * Waits until the peer has a range. Returns false if it does not fetch it, or fails.
   *
   * @param ticket of the prefetch that wants the range to stay there; 0: none does
   */
  boolean await(Range wanted, long ticket, long since) {
    try {
      return whole || ask(want(wanted).setTicket(ticket).build(), since);
    } catch (FsException e) {
      peers.failed(host, e);
      failed = true;
      return false;
    }
  }

  /** Asks once, and does not wait until the peer has fetched the range. */
  boolean askIfWhole(Range wanted) {
    try {
      return peers.waits().ask(want(new Range(wanted.offset(), 1)).build(), 0).getWhole();
    } catch (FsException e) {
      peers.failed(host, e);
      return false;
    }
  }

  private WantRange.Builder want(Range range) {
    WantRange.Builder want = WantRange.newBuilder().setReplica(replica).setKnowsAbsent(true);
    return want.setOffset(range.offset()).setLength(range.length()).setUntil(range.until());
  }

  private boolean ask(WantRange range, long since) {
    long start = files.environment().nanos();
    for (long now = start; true; ) {
      CacheReply reply = peers.waits().ask(range, now - start);
      if (reply.hasConfirmedNanos()) {
        files.origins().versions().onConfirmed(file.inode(), now - reply.getConfirmedNanos());
      }
      if (reply.getReady()) {
        whole = reply.getWhole();
        if (evictedPieces.getAndSet(reply.getEvictedPieces()) != reply.getEvictedPieces()) {
          Region old = region; // a revoked key would end the connection
          region = open();
          old.close();
        }
        return true;
      }
      if (reply.getAbsent()) {
        return false;
      }
      now = files.environment().nanos();
      if (reply.hasOriginIdleNanos()) {
        atOriginNanos = now - reply.getOriginIdleNanos();
      }
      long stalled = Math.min(now - start, originIdleNanos().orElse(Long.MAX_VALUE));
      if (stalled > STALL_NANOS || now - since > files.origins().patienceNanos(file)) {
        throw new FsException(Errno.EIO, "node " + host + " does not get the range either");
      }
    }
  }

  @Override
  public void close() {
    region.close();
  }
}
