package io.regionfs.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.ReadSink;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import io.regionfs.proto.Reply;
import io.regionfs.threads.Environment;
import io.regionfs.threads.Workers;
import java.io.IOException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What this node does with the origin of one cache. Each cache has threads of its own, so an origin
 * that hangs delays no other.
 */
final class LocalOrigin implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LocalOrigin.class);

  /** An origin's latency is hidden only by many requests at once. */
  private static final int THREADS = 32;

  /** Calls that may wait for a thread. Callers repeat them while the origin hangs. */
  private static final int MOST_WAITING = 4096;

  /** For so long, an origin that was found counts as mounted. Each file is checked besides. */
  private static final long CHECKED_NANOS = Duration.ofSeconds(5).toNanos();

  private final Environment environment;
  private final CacheTree tree;
  private final OriginIdentity identity;
  private final Samples samples;
  private final Workers calls;
  private final Workers imports;
  private final AtomicInteger unanswered = new AtomicInteger();
  private final Set<InodeId> takenOver = ConcurrentHashMap.newKeySet();
  private final LongAdder loadedBytes = new LongAdder();
  private volatile long checkedUntil;
  private volatile Filesystems filesystems = new Filesystems();

  @GuardedBy("this")
  private @Nullable TreeImport lastImport;

  /**
   * @param tree with the client for changes
   */
  LocalOrigin(Environment environment, CacheTree tree, OriginIdentity identity, Samples samples) {
    this.environment = environment;
    this.calls = new Workers(environment, "origin-read", THREADS);
    this.imports = new Workers(environment, "origin-import", THREADS);
    this.checkedUntil = environment.nanos();
    this.samples = samples;
    this.tree = tree;
    this.identity = identity;
  }

  /** Runs a task that may block on the origin. */
  CompletableFuture<Reply> submit(Supplier<Reply> task) {
    if (unanswered.get() >= THREADS + MOST_WAITING) {
      return CompletableFuture.failedFuture(new FsException(Errno.EAGAIN, "it does not answer"));
    }
    CompletableFuture<Reply> reply = CompletableFuture.supplyAsync(task, calls);
    unanswered.incrementAndGet();
    return reply.whenComplete((done, failure) -> unanswered.decrementAndGet());
  }

  long loadedBytes() {
    return loadedBytes.sum();
  }

  /** ENXIO unless this host has the origin now. */
  void check(CacheRecord cache) {
    try {
      identity.check(cache);
      filesystems = new Filesystems();
      checkedUntil = environment.nanos() + CHECKED_NANOS;
    } catch (IOException e) {
      checkedUntil = environment.nanos();
      throw new FsException(Errno.ENXIO, String.valueOf(e.getMessage()), e);
    }
  }

  /** ESTALE if the origin has another version, EACCES if the user may not read it, ENXIO. */
  void read(CacheRecord cache, Attributes file, String path, OriginRead range, ReadSink sink) {
    if (environment.nanos() - checkedUntil >= 0) {
      check(cache);
    }
    OriginDirectory origin = new OriginDirectory(cache, filesystems);
    Samples.OfFile earlier = samples.of(file.inode(), new NodeId(cache.getHost()));
    boolean read = false;
    try {
      read = origin.read(path, Version.of(file), earlier, range, sink);
    } catch (IOException e) {
      if (!OriginDirectory.isGone(e) && !OriginDirectory.is(e, Errno.ESTALE)) {
        check(cache);
        Errno errno = OriginDirectory.is(e, Errno.EACCES) ? Errno.EACCES : Errno.ENXIO;
        throw new FsException(errno, origin.shown(path) + ": " + e.getMessage(), e);
      }
    }
    if (!read) {
      check(cache);
      takeOverSoon(cache, file.inode(), path);
      throw new FsException(Errno.ESTALE, origin.shown(path) + " has changed");
    }
    loadedBytes.add(range.getOpens() ? 0 : range.getLength());
  }

  /** The read must not wait for this, because the commit waits for the reader's kernel. */
  private void takeOverSoon(CacheRecord cache, InodeId file, String path) {
    if (takenOver.add(file)) {
      calls.execute(
          () -> {
            try {
              new TreeImport(environment, tree, cache, imports).takeOver(file, path);
            } catch (IOException | InterruptedException | FsException e) {
              LOG.debug("The new version of inode {} was not taken over: {}", file, e.toString());
            } finally {
              takenOver.remove(file);
            }
          });
    }
  }

  /** Begins an import unless one is running. */
  synchronized CacheImport beginImport(CacheRecord cache) {
    if (lastImport == null || lastImport.state().getFinished()) {
      lastImport = new TreeImport(environment, tree, cache, imports);
      lastImport.start();
    }
    return lastImport.state();
  }

  synchronized CacheImport importState() {
    if (lastImport == null) {
      throw new FsException(Errno.ESRCH, "the host has started again");
    }
    return lastImport.state();
  }

  /** Does not wait for threads that the origin blocks. */
  @Override
  public void close() {
    calls.close();
    imports.close();
  }
}
