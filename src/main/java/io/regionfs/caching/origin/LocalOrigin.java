package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.OriginReader;
import io.regionfs.memory.ReadSink;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import io.regionfs.proto.OriginRecord;
import io.regionfs.proto.Reply;
import java.io.IOException;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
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

  private final Environment environment;
  private final CacheTree tree;
  private final Function<CacheRecord, Origin> origins;
  private final Workers calls;
  private final Workers imports;
  private final AtomicInteger unanswered = new AtomicInteger();
  private final Set<InodeId> takenOver = ConcurrentHashMap.newKeySet();
  private final LongAdder loadedBytes = new LongAdder();

  @GuardedBy("this")
  private @Nullable TreeImport lastImport;

  /**
   * @param tree with the client for changes
   */
  LocalOrigin(Environment environment, CacheTree tree, Function<CacheRecord, Origin> origins) {
    this.environment = environment;
    this.calls =
        new Workers(
            environment, "origin-read", OriginReader.mostReadsAtOnce(environment.processors()));
    this.imports = new Workers(environment, "origin-import", THREADS);
    this.tree = tree;
    this.origins = origins;
  }

  /** Runs a task that may block on the origin. The reply is empty. */
  CompletableFuture<Reply> submit(Runnable task) {
    if (unanswered.get() >= THREADS + MOST_WAITING) {
      return CompletableFuture.failedFuture(new FsException(Errno.EAGAIN, "it does not answer"));
    }
    CompletableFuture<Reply> reply =
        CompletableFuture.runAsync(task, calls).thenApply(done -> Reply.getDefaultInstance());
    unanswered.incrementAndGet();
    return reply.whenComplete((done, failure) -> unanswered.decrementAndGet());
  }

  long loadedBytes() {
    return loadedBytes.sum();
  }

  /** ENXIO unless this host has the origin now. */
  CompletableFuture<Reply> check(CacheRecord cache) {
    return submit(() -> origins.apply(cache).check(cache));
  }

  boolean isSlow(CacheRecord cache) {
    return origins.apply(cache).isSlow();
  }

  /** ESTALE if the origin has another version, EACCES if the user may not read it, ENXIO. */
  void read(
      CacheRecord cache, Attributes file, OriginRecord place, OriginRead range, ReadSink sink) {
    Origin origin = origins.apply(cache);
    Origin.File wanted = Origin.File.of(file, place);
    if (!origin.read(cache, wanted, range, sink)) {
      if (!range.getTolerant() && file.links() > 0 && origin.onChanged(cache, wanted)) {
        takeOverSoon(cache, file.inode(), wanted.path());
      }
      throw new FsException(Errno.ESTALE, origin.tree(cache).shown(wanted.path()) + " has changed");
    }
    loadedBytes.add(range.getOpens() ? 0 : range.getLength());
  }

  /** The read must not wait for this, because the commit waits for the reader's kernel. */
  private void takeOverSoon(CacheRecord cache, InodeId file, String path) {
    if (takenOver.add(file)) {
      calls.execute(() -> {
        try {
          newImport(cache).takeOver(file, path);
        } catch (IOException | FsException e) {
          LOG.debug("The new version of inode {} was not taken over: {}", file, e.toString());
        } finally {
          takenOver.remove(file);
          origins.apply(cache).onTakenOver(cache, path);
        }
      });
    }
  }

  private TreeImport newImport(CacheRecord cache) {
    return new TreeImport(environment, tree, cache, origins.apply(cache).tree(cache), imports);
  }

  /** Begins an import unless one is running with the same options. */
  synchronized CacheImport beginImport(CacheRecord cache) {
    if (lastImport == null || !lastImport.isRunningAs(cache)) {
      TreeImport next = newImport(cache);
      next.start(lastImport);
      lastImport = next;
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
