package io.regionfs.cache;

import io.regionfs.data.TransferBuffer;
import java.util.concurrent.RejectedExecutionException;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.ReadSink;
import io.regionfs.data.SmallRead;
import io.regionfs.model.Attributes;
import io.regionfs.model.NodeId;
import io.regionfs.posix.Memory;
import io.regionfs.proto.CachedAt;
import io.regionfs.rpc.Payload;
import io.regionfs.store.CachedReplica;
import io.regionfs.store.CachedReplicas;
import io.regionfs.store.PieceClaim;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Lock;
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
  /** Further open files are fetched for each read, so that calls find memory for their payloads. */
  private static final int MOST_HELD = 128;

  /** Further replicas are filled by the threads that read them. */
  private static final int MOST_FILLING = 2;

  private final SealedFiles files;
  private final CachedReplicas cached;
  private final AtomicInteger holding = new AtomicInteger();
  private final AtomicInteger filling = new AtomicInteger();

  KeeperReads(SealedFiles files, CachedReplicas cached) {
    this.files = files;
    this.cached = cached;
  }

  /** Null unless the file is small, and one host has all of it. */
  @Nullable Reader open(Attributes file, Upstream upstream) {
    boolean whole = file.size() > 0 && Upstream.isSmall(file) && !file.layout().hasSeveralParts();
    return whole ? new Reader(file, upstream) : null;
  }

  /** All bytes of a file. Each of its users closes it, and the last one frees them. */
  private static final class Bytes implements TransferBuffer {
    final Payload payload;
    private final AtomicInteger users = new AtomicInteger(1);

    Bytes(Attributes file) {
      payload = new Payload((int) file.size());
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

    /** Stays until as many bytes have been read as the file has. */
    @GuardedBy("this")
    private @Nullable Bytes held;

    @GuardedBy("this")
    private long unread;

    @GuardedBy("this")
    private boolean closed;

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
      if (holding.get() < MOST_HELD || !has(keeper)) {
        lock();
        try {
          Bytes bytes = useHeld(0);
          (bytes != null ? bytes : hold(fetchAt(keeper), 0)).close();
        } finally {
          fetching.unlock();
        }
      }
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
      Bytes bytes;
      lock();
      try {
        bytes = useHeld(length);
        if (bytes == null && cached.find(file.inode()) == null) {
          bytes = file.hasOrigin() ? tryFetchAtKeeper() : tryFetchSealed(offset, length, pages);
          bytes = bytes == null ? null : hold(bytes, length);
        }
      } finally {
        fetching.unlock();
      }
      try (Bytes found = bytes) {
        if (found != null) {
          sink.accept(found.address() + offset, length);
        }
        return found != null;
      }
    }

    private @Nullable Bytes tryFetchAtKeeper() {
      NodeId keeper = peers.keeperOf(file, 0);
      return keeper.equals(peers.self()) ? null : fetchAt(keeper);
    }

    private @Nullable Bytes tryFetchSealed(long offset, int length, boolean pages) {
      NodeId home = file.home();
      if (home.equals(peers.self()) || peers.isSilent(home) || !peers.living().contains(home)) {
        return null;
      }
      files.admission().onRead(file, offset, length);
      CachedReplica own = cached.find(file.inode());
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
          fill(own, bytes.share(), length, pages);
        }
      }
    }

    /**
     * Ends the claim, and closes the bytes. Filling takes as long as the call did, so the kernel
     * does not wait for it.
     */
    private void fill(CachedReplica own, Bytes bytes, int read, boolean pages) {
      Runnable fill =
          () -> {
            try (bytes) {
              own.fill(0, arrived -> {}, store -> store.accept(bytes));
              cached.onRead(own, 0, read);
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
        CachedAt link = peers.own(file.inode(), number);
        SmallRead read = peers.regions().joinAndReadSmall(file, link, bytes.payload);
        if (read.arrived()) {
          cached.counts().sourceBytes().add(file.size());
          return bytes.share();
        }
        List<CachedAt> before = peers.others(read.holders());
        return !before.isEmpty() && tryCopyAt(new NodeId(before.get(0).getNode()), bytes)
            ? bytes.share()
            : null;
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
      CachedReplica replica = files.admit(PieceClaim.of(file, 0, PieceClaim.Reason.NEEDED));
      if (replica != null) {
        replica.put(0, bytes.address());
        cached.onLoadFromOrigin(replica, 0);
        var unused = peers.join(file, replica.number(), 0, false);
      }
    }

    private void lock() {
      try {
        fetching.lockInterruptibly();
      } catch (InterruptedException e) {
        throw SealedFiles.interrupted(file.inode(), e);
      }
    }

    /** Keeps fetched bytes for the reads after one of this length, if there is room. */
    private synchronized Bytes hold(Bytes bytes, int length) {
      assert held == null;
      unread = file.size() - length;
      if (unread > 0 && !closed && holding.get() < MOST_HELD) {
        holding.incrementAndGet();
        held = bytes.share();
      }
      return bytes;
    }

    /** The caller closes the result. */
    private synchronized @Nullable Bytes useHeld(int length) {
      Bytes bytes = held == null ? null : held.share();
      if (bytes != null) {
        unread -= length;
        if (unread <= 0) {
          dropHeld();
        }
      }
      return bytes;
    }

    @GuardedBy("this")
    private void dropHeld() {
      if (held != null) {
        held.close();
        held = null;
        holding.decrementAndGet();
      }
    }

    synchronized void close() {
      closed = true;
      dropHeld();
    }
  }
}
