package io.regionfs.caching;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.OriginReader.Range;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.WantRange;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/** The copy of another host, which may lack any piece. Safe for use by many threads. */
final class PeerCopy implements AutoCloseable {
  /** A peer may take this long to get a range itself, beyond the time that an origin takes. */
  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(20);

  private final FetchContext context;
  private final Peers peers;
  private final Attributes file;
  private final CachedAt copy;
  private final NodeId host;
  private final boolean missed;
  private volatile Region region;
  private final AtomicLong evictedPieces = new AtomicLong();
  private volatile boolean whole;
  private volatile boolean failed;
  private volatile @Nullable Long atOriginNanos;

  /**
   * @param missed whether the host has just failed to send all of the small file
   */
  PeerCopy(FetchContext context, Attributes file, CachedAt copy, boolean missed) {
    this.missed = missed;
    this.context = context;
    this.peers = context.peers();
    this.file = file;
    this.copy = copy;
    this.host = new NodeId(copy.getNode());
    this.region = open();
  }

  @SuppressWarnings("MustBeClosedChecker") // closed when it is replaced, or by close()
  private Region open() {
    return peers.regions().openCopy(file.inode(), host, copy.getNumber());
  }

  boolean isAt(NodeId other) {
    return host.equals(other);
  }

  /** As of its last answer. */
  boolean isWhole() {
    return whole;
  }

  /**
   * How long ago it, or a host that it waits for, was reading the origin. That time grows if hosts
   * wait for each other.
   */
  OptionalLong originIdleNanos() {
    Long at = atOriginNanos;
    return at == null ? OptionalLong.empty() : OptionalLong.of(context.environment().nanos() - at);
  }

  /** If so, it is not to be asked again. */
  boolean hasFailed() {
    return failed;
  }

  /** As {@link PieceSource#read}. Returns false if the peer does not deliver. */
  boolean read(Range range, PieceTarget target, long since) {
    int length = range.length();
    try {
      boolean small = PieceSource.isAllOfSmall(file, range);
      if (small && !missed && readSmall(target)) {
        return true;
      }
      if (!await(range, 0, since)) {
        return false;
      }
      if (!small || !readSmall(target)) {
        target.transfer(
            length,
            buffer -> region.read(range.offset(), length, buffer, ReadSink.into(buffer, length)));
      }
      return true;
    } catch (FsException e) {
      peers.failed(host, e);
      whole = false; // it may have evicted only this piece, which the next question tells
      return false;
    }
  }

  private boolean readSmall(PieceTarget target) {
    return target.receive((int) file.size(), bytes -> peers.readSmall(file, host, bytes));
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

  /** Never waits, because the peer may take itself for the keeper too, and wait for this host. */
  boolean hasNow(Range wanted) {
    try {
      return whole || peers.waits().ask(want(wanted).setAtOnce(true).build(), 0).getReady();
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
    WantRange.Builder want = WantRange.newBuilder().setReplica(copy);
    want.setHasHome(!file.hasOrigin());
    return want.setOffset(range.offset()).setLength(range.length()).setUntil(range.until());
  }

  private boolean ask(WantRange range, long since) {
    long start = context.environment().nanos();
    for (long now = start; true; ) {
      CacheReply reply = peers.waits().ask(range, now - start);
      if (reply.hasConfirmedNanos()) {
        context.origins().versions().onConfirmed(file.inode(), now - reply.getConfirmedNanos());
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
      now = context.environment().nanos();
      if (reply.hasOriginIdleNanos()) {
        atOriginNanos = now - reply.getOriginIdleNanos();
      }
      long stalled = Math.min(now - start, originIdleNanos().orElse(Long.MAX_VALUE));
      if (stalled > STALL_NANOS || now - since > context.origins().patienceNanos(file)) {
        throw new FsException(Errno.EIO, "host " + host + " does not get the range either");
      }
    }
  }

  @Override
  public void close() {
    region.close();
  }
}
