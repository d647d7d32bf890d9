package io.regionfs.cache;

import io.regionfs.data.ReadSink;
import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.CacheReply;
import io.regionfs.proto.CachedAt;
import io.regionfs.proto.WantRange;
import io.regionfs.store.CachedReplica;
import io.regionfs.threads.Environment;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;

/**
 * Where this host gets the bytes of one sealed file: from the first peer that delivers, or else
 * from the file's source. A peer that has failed is not asked again. Safe for use by many threads.
 */
final class Upstream implements AutoCloseable {
  /** Up to this size, a file comes whole with one call, and no memory is exposed for it. */
  private static final int SMALL_BYTES = 256 << 10;

  /** A peer may take this long to get a range itself. */
  private static final long STALL_NANOS = TimeUnit.SECONDS.toNanos(20);

  private final Environment environment;
  private final SealedFiles files;
  private final Peers peers;
  private final Attributes file;
  private final long number;
  private final long ticket;
  private final AtomicBoolean loading = new AtomicBoolean();
  private final Lock joining;

  /** Null until the tracker was asked. */
  private volatile @Nullable Queue<Peer> candidates;

  private final AtomicReference<@Nullable Region> source = new AtomicReference<>();

  /**
   * @param number as in {@link Peers#join}
   * @param ticket of the prefetch that has asked for the file; 0: none has
   */
  Upstream(SealedFiles files, Attributes file, long number, long ticket) {
    this.environment = files.environment();
    this.joining = environment.newLock();
    this.ticket = ticket;
    this.files = files;
    this.peers = files.peers();
    this.file = file;
    this.number = number;
  }

  /** Reads a range within the file to the start of the buffer. */
  void read(long offset, int length, TransferBuffer buffer) {
    long start = environment.nanos();
    Queue<Peer> left = candidates();
    for (Peer peer = left.peek(); peer != null; peer = left.peek()) {
      try {
        peer.read(offset, length, buffer, start);
        files.counts().peerBytes().add(length);
        return;
      } catch (FsException e) {
        peers.failed(peer.host, e);
        left.remove(peer);
        peer.region.close();
      }
    }
    byte[] small = isAllOfSmall(offset, length) ? files.readSmallSource(file) : null;
    if (file.hasOrigin()) {
      files.origins().readOrigin(file.inode(), offset, length, buffer, start);
    } else if (!fill(buffer, small)) {
      source().read(offset, length, buffer, ReadSink.into(buffer, length));
    }
    files.counts().sourceBytes().add(length);
    if (file.hasOrigin() && !loading.getAndSet(true)) {
      files.origins().loading(file.inode(), ticket);
    }
  }

  /** Waits until a peer has the whole file. Returns false if none gets it. */
  boolean awaitPeer() {
    for (Peer peer : candidates()) {
      try {
        for (long offset = 0; offset < file.size(); offset += CachedReplica.PIECE_BYTES) {
          peer.await(offset, 1, environment.nanos());
        }
        return true;
      } catch (FsException e) {
        peers.failed(peer.host, e);
      }
    }
    return false;
  }

  private boolean isAllOfSmall(long offset, int length) {
    return offset == 0 && length == file.size() && length <= SMALL_BYTES;
  }

  private boolean fill(TransferBuffer buffer, byte @Nullable [] whole) {
    if (whole == null || whole.length != file.size()) {
      return false;
    }
    Memory.put(buffer.address(), whole, 0, whole.length);
    return true;
  }

  /** The tracker has been asked for several files at once, and has named these copies. */
  void joined(List<CachedAt> copies) {
    if (joining.tryLock()) { // or else another thread is asking
      try {
        if (candidates == null) {
          candidates = queueOf(copies);
        }
      } finally {
        joining.unlock();
      }
    }
  }

  private Queue<Peer> queueOf(List<CachedAt> copies) {
    Queue<Peer> queue = new ConcurrentLinkedQueue<>();
    copies.forEach(copy -> queue.add(new Peer(copy)));
    return queue;
  }

  private Queue<Peer> candidates() {
    Queue<Peer> known = candidates;
    if (known != null) {
      return known;
    }
    try {
      joining.lockInterruptibly();
    } catch (InterruptedException e) {
      throw SealedFiles.interrupted(file.inode(), e);
    }
    try {
      known = candidates;
      if (known == null) {
        known = queueOf(join());
        candidates = known;
      }
      return known;
    } finally {
      joining.unlock();
    }
  }

  private List<CachedAt> join() {
    if (files.isOnlyPrimary(file)) {
      return List.of();
    }
    boolean keeperLoads = file.hasOrigin() && (number == 0 || !files.origins().loadsItself());
    List<CachedAt> copies = new ArrayList<>(peers.join(file, number, ticket, keeperLoads));
    if (number == 0 && copies.size() > 1) { // it is no link of the chain: all would take the same
      Collections.rotate(copies, environment.random().nextInt(copies.size()));
    }
    return copies;
  }

  /** As {@link SealedFiles#source}. It closes with this object. */
  @SuppressWarnings("MustBeClosedChecker") // closed in close()
  Region source() {
    Region known = source.get();
    if (known != null) {
      return known;
    }
    Region opened = files.source(file);
    known = source.compareAndExchange(null, opened);
    if (known == null) {
      return opened;
    }
    opened.close();
    return known;
  }

  @Override
  public void close() {
    Queue<Peer> left = candidates;
    if (left != null) {
      left.forEach(peer -> peer.region.close());
    }
    Region opened = source.get();
    if (opened != null) {
      opened.close();
    }
  }

  /** The replica of another host, which may still be fetching. */
  private final class Peer {
    private final CachedAt replica;
    private final NodeId host;
    private final Region region;
    private volatile boolean whole;

    @SuppressWarnings("MustBeClosedChecker") // the upstream closes it
    Peer(CachedAt replica) {
      this.replica = replica;
      this.host = new NodeId(replica.getNode());
      this.region = peers.regions().openCopy(file.inode(), host, replica.getNumber());
    }

    void read(long offset, int length, TransferBuffer buffer, long since) {
      boolean small = isAllOfSmall(offset, length) && !peers.isSilent(host);
      if (small && readSmall(buffer)) {
        return;
      }
      await(offset, length, since);
      if (!small || !readSmall(buffer)) {
        region.read(offset, length, buffer, ReadSink.into(buffer, length));
      }
    }

    private boolean readSmall(TransferBuffer buffer) {
      return fill(buffer, peers.regions().readSmallCached(file.inode(), host));
    }

    /**
     * What the replica lacks would read as zeros.
     *
     * @param since when the caller began to wait for the range, also at other peers
     */
    private void await(long offset, int length, long since) {
      WantRange range =
          WantRange.newBuilder().setReplica(replica).setOffset(offset).setLength(length).build();
      long start = environment.nanos();
      while (!whole) {
        CacheReply reply = peers.waits().ask(range, environment.nanos() - start);
        if (reply.getReady()) {
          whole = reply.getWhole();
          return;
        }
        long now = environment.nanos();
        if (now - start > STALL_NANOS || now - since > files.origins().patienceNanos(file)) {
          throw new FsException(Errno.EIO, "node " + host + " does not get the range either");
        }
      }
    }
  }
}
