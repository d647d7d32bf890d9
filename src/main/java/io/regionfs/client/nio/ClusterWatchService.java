package io.regionfs.client.nio;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.InodePermissions;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.fs.FileSystem;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.NotDirectoryException;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches directories for changes by any host. The metadata service recalls what this process knows
 * of a directory before its names change, so a thread lists the directory again at once. It also
 * does so every second, because nobody recalls the size and times of a file that is being written.
 */
final class ClusterWatchService implements WatchService {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterWatchService.class);
  private static final long PAUSE_MILLIS = 1_000;

  /** Looking takes at most one part in this many of the time, */
  private static final int SHARE = 10;

  /**
   * but the pause is no longer than this and {@link #PAUSE_OF_A_NAME} for each name: a look can
   * also be slow because another host is.
   */
  private static final Duration LONGEST_PAUSE = Duration.ofMillis(100);

  private static final Duration PAUSE_OF_A_NAME = Duration.ofMillis(1);

  private static final long PATIENCE_MILLIS = 5_000;

  private final ClusterFileSystem fileSystem;
  private final Map<InodeId, ClusterWatchKey> keys = new ConcurrentHashMap<>();

  private final LinkedBlockingDeque<Ready> ready = new LinkedBlockingDeque<>();

  /** Has a permit if a watched directory may have changed. */
  private final Semaphore changed = new Semaphore(0);

  private final Thread thread;
  private volatile boolean closed;

  /**
   * @param key has events; null when the service is closed
   */
  private record Ready(@Nullable ClusterWatchKey key) {}

  ClusterWatchService(ClusterFileSystem fileSystem) {
    this.fileSystem = fileSystem;
    this.thread = DaemonThreads.create(this::watch, "regionfs-watch");
    thread.start();
  }

  private FileSystem files() {
    return fileSystem.requests().fileSystem();
  }

  ClusterWatchKey register(ClusterPath path, WatchEvent.Kind<?>... events) throws IOException {
    Set<WatchEvent.Kind<?>> kinds = new HashSet<>();
    for (WatchEvent.Kind<?> kind : events) {
      if (kind.equals(StandardWatchEventKinds.ENTRY_CREATE)
          || kind.equals(StandardWatchEventKinds.ENTRY_DELETE)
          || kind.equals(StandardWatchEventKinds.ENTRY_MODIFY)) {
        kinds.add(kind);
      } else if (!kind.equals(StandardWatchEventKinds.OVERFLOW)) {
        throw new UnsupportedOperationException(kind.name());
      }
    }
    if (kinds.isEmpty()) {
      throw new IllegalArgumentException("No events to register");
    }
    requireOpen();
    Attributes directory = fileSystem.files().attributes(path, true);
    if (directory.type() != FileType.DIRECTORY) {
      throw new NotDirectoryException(path.toString());
    }
    fileSystem.files().checkAccess(path, InodePermissions.READ);
    InodeId inode = directory.inode();
    boolean withAttributes = ClusterWatchKey.needsAttributes(kinds);
    DirectorySnapshot now =
        fileSystem.requests().ask(path, () -> DirectorySnapshot.of(files(), inode, withAttributes));
    return keys.compute(
        inode,
        (id, present) -> {
          if (present == null) {
            return new ClusterWatchKey(this, path, inode, kinds, now);
          }
          present.watchFor(kinds, now);
          return present;
        });
  }

  /** The names or attributes of this inode may have changed. Called by any thread; returns soon. */
  void forget(InodeId inode) {
    if (keys.containsKey(inode)) {
      changed.release();
    }
  }

  void forgetAll() {
    changed.release();
  }

  private void watch() {
    try {
      while (!closed) {
        var _ = changed.tryAcquire(PAUSE_MILLIS, TimeUnit.MILLISECONDS);
        changed.drainPermits();
        long start = System.nanoTime();
        long names = 0;
        for (ClusterWatchKey key : keys.values()) {
          look(key);
          names += key.names();
        }
        TimeUnit.NANOSECONDS.sleep(
            pause(Duration.ofNanos(System.nanoTime() - start), names).toNanos());
      }
    } catch (InterruptedException e) {
      LOG.debug("the service is closed");
    } finally {
      end(); // after an Error, nobody may go on waiting for events
    }
  }

  /**
   * How long to wait after a look.
   *
   * @param looked how long it took
   * @param names in all watched directories
   */
  static Duration pause(Duration looked, long names) {
    Duration share = looked.multipliedBy(SHARE);
    Duration longest = LONGEST_PAUSE.plus(PAUSE_OF_A_NAME.multipliedBy(names));
    return share.compareTo(longest) < 0 ? share : longest;
  }

  private void look(ClusterWatchKey key) throws InterruptedException {
    try {
      key.look(files());
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw new InterruptedException();
      }
      LOG.debug("What has changed in {} is not known yet", key.watchable(), e);
    } catch (RuntimeException e) {
      LOG.error("Could not look for changes in {}", key.watchable(), e);
    }
  }

  void ready(ClusterWatchKey key) {
    ready.add(new Ready(key));
  }

  void cancelled(ClusterWatchKey key) {
    keys.remove(key.inode(), key);
  }

  private void requireOpen() {
    if (closed) {
      throw new ClosedWatchServiceException();
    }
  }

  private @Nullable WatchKey taken(@Nullable Ready next) {
    if (next != null && next.key == null) {
      ready.addFirst(next); // for other threads that wait
    }
    requireOpen();
    return next == null ? null : next.key;
  }

  @Override
  public @Nullable WatchKey poll() {
    requireOpen();
    return taken(ready.poll());
  }

  @Override
  public @Nullable WatchKey poll(long timeout, TimeUnit unit) throws InterruptedException {
    requireOpen();
    return taken(ready.poll(timeout, unit));
  }

  @Override
  public WatchKey take() throws InterruptedException {
    requireOpen();
    return Objects.requireNonNull(taken(ready.take()));
  }

  private synchronized void end() {
    if (!closed) {
      closed = true;
      keys.values().forEach(ClusterWatchKey::cancel);
      ready.clear();
      ready.add(new Ready(null));
      fileSystem.closed(this);
    }
  }

  @Override
  public void close() throws IOException {
    end();
    thread.interrupt();
    boolean interrupted = false;
    try {
      thread.join(PATIENCE_MILLIS);
    } catch (InterruptedException e) {
      interrupted = true;
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
