package io.regionfs.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.ReadSink;
import io.regionfs.data.SmallRead;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Attributes;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.CachedAt;
import io.regionfs.rpc.Payload;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import io.regionfs.store.PieceClaim;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Reads the small files of which this host has no replica, with one call on the program's thread:
 * to the keeper of a cache's file, or to the home of a sealed one. The reader gets the bytes in the
 * memory where they have arrived.
 *
 * <p>A cache's file is fetched at its open, because only an open can still go on to a new version
 * of the origin. It leaves no replica: a data set that is larger than this host would evict that
 * before its next use. A sealed file does, because a lost one is restored from replicas. Safe for
 * use by many threads.
 */
final class KeeperReads {
  /** So that calls find memory for their payloads. */
  private static final int MOST_HELD = 128;

  /** Further replicas are filled by the threads that read them. */
  private static final int MOST_FILLING = 2;

  private final SealedFiles files;
  private final CachedReplicas cached;
  private final AtomicInteger filling = new AtomicInteger();

  /** The fetched bytes of open files. The oldest go first: a mapping may never read them. */
  @GuardedBy("this")
  private final Map<Reader, Bytes> held = new LinkedHashMap<>();

  KeeperReads(SealedFiles files, CachedReplicas cached) {
    this.files = files;
    this.cached = cached;
  }

  /** Null unless the file is small, and one host has all of it. */
  @Nullable Reader open(Attributes file, Upstream upstream) {
    boolean whole = file.size() > 0 && Upstream.isSmall(file) && !file.layout().hasSeveralParts();
    return whole ? new Reader(file, upstream) : null;
  }

  /** The caller closes the result. */
  private synchronized @Nullable Bytes heldBy(Reader reader) {
    Bytes bytes = held.get(reader);
    return bytes == null ? null : bytes.share();
  }

  /** Holds the bytes until as many have been read as the file has. */
  private synchronized void onRead(Reader reader, Bytes bytes, int length) {
    bytes.unread -= length;
    if (bytes.unread <= 0) {
      drop(reader);
    } else if (!held.containsKey(reader)) {
      held.put(reader, bytes.share());
    }
    if (held.size() > MOST_HELD) {
      drop(held.keySet().iterator().next());
    }
  }

  private synchronized void drop(Reader reader) {
    Bytes bytes = held.remove(reader);
    if (bytes != null) {
      bytes.close();
    }
  }

  /** All bytes of a file. Each of its users closes it, and the last one frees them. */
  private static final class Bytes implements TransferBuffer {
    final Payload payload;
    private final AtomicInteger users = new AtomicInteger(1);
    int unread;

    Bytes(Attributes file) {
      unread = (int) file.size();
      payload = new Payload(unread);
    }

    Bytes share() {
      users.incrementAndGet();
      return this;
    }

    @Override
    public long address() {
      return payload.address();
    }

    @Override
    public int capacity() {
      return payload.capacity();
    }

    @Override
    public void close() {
      if (users.decrementAndGet() == 0) {
        payload.close();
      }
    }
  }

  /** The reads of one open file. */
  final class Reader {
    private final Attributes file;
    private final Upstream upstream;
    private final Peers peers = files.peers();

    /** The kernel sends several reads at once, which are to share one call. */
    private final Lock fetching = files.environment().newLock();

    private Reader(Attributes file, Upstream upstream) {
      this.file = file;
      this.upstream = upstream;
    }

    /**
     * For the open of a cache's file. ESTALE if no host has this version, and the origin has
     * another. Returns false if this host has to load the file, as its keeper.
     *
     * @param paged whether the kernel has the pages
     */
    boolean tryPrepare(boolean paged) {
      NodeId keeper = peers.keeperOf(file, 0);
      if (paged) {
        if (!has(keeper) && !hasOtherCopy()) {
          files.origins().checkVersionIfReachable(file.inode(), files.environment().nanos());
        }
        return true;
      }
      if (keeper.equals(peers.self())) {
        return false;
      }
      Objects.requireNonNull(tryUse(0, () -> fetchAt(keeper))).close();
      return true;
    }

    private boolean has(NodeId host) {
      return tryCopyAt(host, null);
    }

    private boolean hasOtherCopy() {
      return peers.join(file, 0, 0, false).stream()
          .anyMatch(copy -> has(new NodeId(copy.getNode())));
    }

    private boolean tryCopyAt(NodeId host, @Nullable Bytes bytes) {
      boolean found =
          !host.equals(peers.self())
              && !peers.isSilent(host)
              && peers
                  .regions()
                  .readSmallCached(file.inode(), host, bytes == null ? null : bytes.payload);
      if (found && bytes != null) {
        cached.counts().peerBytes().add(file.size());
      }
      return found;
    }

    /**
     * Reads a range within the file. Returns false if it has to be read as that of a large one.
     *
     * @param pages whether the sink fills the kernel's pages
     */
    boolean tryRead(long offset, int length, ReadSink sink, boolean pages) {
      try (Bytes bytes = tryUse(length, () -> tryFetch(pages))) {
        if (bytes != null) {
          sink.accept(bytes.address() + offset, length);
        }
        return bytes != null;
      }
    }

    /** The held bytes, or else fetched ones, for a read of this length. The caller closes them. */
    private @Nullable Bytes tryUse(int length, Supplier<@Nullable Bytes> fetch) {
      try {
        fetching.lockInterruptibly();
      } catch (InterruptedException e) {
        throw SealedFiles.interrupted(file.inode(), e);
      }
      try {
        Bytes bytes = heldBy(this);
        bytes = bytes != null ? bytes : fetch.get();
        if (bytes != null) {
          onRead(this, bytes, length);
        }
        return bytes;
      } finally {
        fetching.unlock();
      }
    }

    private @Nullable Bytes tryFetch(boolean pages) {
      if (cached.find(file.inode()) != null) {
        return null;
      }
      if (!file.hasOrigin()) {
        return tryFetchSealed(pages);
      }
      NodeId keeper = peers.keeperOf(file, 0);
      return keeper.equals(peers.self()) ? null : fetchAt(keeper);
    }

    private @Nullable Bytes tryFetchSealed(boolean pages) {
      CachedReplica own = admit();
      if (own == null) {
        return tryJoin(0);
      }
      if (own.claim(0, 1) == 0) {
        return null; // another thread fetches it
      }
      Bytes bytes = null;
      try {
        bytes = tryJoin(own.number());
        return bytes;
      } finally {
        if (bytes == null) {
          own.giveBack(0).complete(null);
        } else {
          fill(own, bytes.share(), pages);
        }
      }
    }

    /** All of the file comes anyway, so its replica wastes nothing. */
    private @Nullable CachedReplica admit() {
      return files.admit(PieceClaim.needed(file, 0, 0));
    }

    /**
     * Ends the claim, and closes the bytes. Filling takes as long as the call did, so the kernel
     * does not wait for it.
     */
    private void fill(CachedReplica own, Bytes bytes, boolean pages) {
      Runnable fill =
          () -> {
            try (bytes) {
              own.fill(0, arrived -> {}, store -> store.accept(bytes));
              cached.onRead(own, 0, bytes.capacity());
            } finally {
              filling.decrementAndGet();
              own.giveBack(0).complete(null);
            }
          };
      if (filling.incrementAndGet() > MOST_FILLING || !pages || !tryRunAside(fill)) {
        fill.run();
      }
    }

    private boolean tryRunAside(Runnable task) {
      try {
        files.demanded().execute(task);
        return true;
      } catch (RejectedExecutionException | OutOfMemoryError e) { // closed, or no thread can start
        return false;
      }
    }

    /**
     * The home names the hosts that have asked before, and then sends nothing itself.
     *
     * @param number as in {@link Peers#join}
     */
    private @Nullable Bytes tryJoin(long number) {
      try (Bytes bytes = new Bytes(file)) {
        SmallRead read = upstream.last().joinAndRead(number, bytes.payload);
        List<CachedAt> before = read.holders();
        boolean arrived =
            read.arrived()
                || (!before.isEmpty() && tryCopyAt(new NodeId(before.get(0).getNode()), bytes));
        return arrived ? bytes.share() : null;
      }
    }

    /** If the keeper lacks the file, it is made to load it. */
    private Bytes fetchAt(NodeId keeper) {
      try (Bytes bytes = new Bytes(file)) {
        if (!tryCopyAt(keeper, bytes)) {
          files.withBuffer(
              buffer -> {
                upstream.read(0, (int) file.size(), buffer);
                Memory.copy(buffer.address(), bytes.address(), file.size());
              });
          if (upstream.hasReadOrigin()) {
            keepInstead(bytes);
          }
        }
        return bytes.share();
      }
    }

    /** The keeper is silent, or has no room. */
    private void keepInstead(Bytes bytes) {
      CachedReplica own = admit();
      if (own != null && own.claim(0, 1) > 0) {
        cached.onLoadFromOrigin(own, 0);
        fill(own, bytes.share(), false);
        var unused = peers.join(file, own.number(), 0, false);
      }
    }

    void close() {
      drop(this);
    }
  }
}
