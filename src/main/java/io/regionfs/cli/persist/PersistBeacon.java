package io.regionfs.cli.persist;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.copy.persist.Manifest;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.daemon.state.DefaultDirectories;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tells the node of a persisted directory how its passes do, for {@code status} and the metrics. A
 * thread of its own reports, so that no pass waits for the node. Safe for use by many threads.
 */
final class PersistBeacon implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PersistBeacon.class);
  private static final long CLOSE_MILLIS = 1000;

  private final Path directory;
  private final String target;
  private final Semaphore changes = new Semaphore(0);
  private volatile @Nullable Generation newest;
  private volatile @Nullable String failure;
  private volatile @Nullable Thread thread;
  private volatile boolean ended;

  private record Generation(long number, long time, long files, long bytes, String state) {}

  PersistBeacon(Path directory, String target) {
    this.directory = directory;
    this.target = target;
  }

  /** The target has the directory's present state. */
  void onSafe(Manifest manifest, String state) {
    newest =
        new Generation(
            manifest.generation(),
            manifest.header().time().toEpochMilli(),
            manifest.files().size(),
            manifest.bytes(),
            state);
    failure = null;
    announce();
  }

  /**
   * @param reason null if the failure does no harm
   */
  void onFailed(@Nullable String reason) {
    failure = reason;
    announce();
  }

  private synchronized void announce() {
    if (thread == null && !ended) {
      thread = DaemonThreads.start(this::reportUntilEnd, "persist-beacon");
    }
    changes.release();
  }

  /** The newest generation and failure, with the directory's path on this host. */
  PersistStatus now() {
    return describe(directory.toString());
  }

  private PersistStatus describe(String path) {
    Generation last = newest;
    return last == null
        ? new PersistStatus("", path, target, 0, 0, 0, 0, "", failure)
        : new PersistStatus(
            "", path, target, last.number, last.time, last.files, last.bytes, last.state, failure);
  }

  private void reportUntilEnd() {
    try {
      Path real = DefaultDirectories.resolved(directory.toAbsolutePath());
      for (boolean isLast = false; !isLast; ) {
        var _ = changes.tryAcquire(PersistStatus.PERIOD.toMillis(), TimeUnit.MILLISECONDS);
        changes.drainPermits();
        isLast = ended;
        report(real, isLast);
      }
    } catch (InterruptedException e) {
      LOG.debug("The passes of {} are not reported", directory, e);
    }
  }

  /** The node is looked up each time, because its process may have been replaced. */
  private void report(Path real, boolean isLast) {
    try {
      ControlClient node = MountedPath.nodeAbove(real).control();
      byte[] path = node.pathInMount(real).getBytes(StandardCharsets.ISO_8859_1);
      PersistStatus persistStatus = describe(new String(path, StandardCharsets.UTF_8));
      var _ = node.ask(ControlCommand.PERSISTING, new PersistStatus.Report(persistStatus, isLast));
    } catch (CommandException e) {
      // The directory is in no mount of this user, or its node is older or restarts.
      LOG.debug("The passes of {} are not reported: {}", directory, e.getMessage());
    }
  }

  /** Takes the directory out of the node's reports. */
  @Override
  public void close() {
    ended = true;
    changes.release();
    Thread reporting = thread;
    try {
      if (reporting != null) {
        reporting.join(CLOSE_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
