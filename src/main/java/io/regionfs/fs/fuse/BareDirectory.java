package io.regionfs.fs.fuse;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.mounts.FileWriters;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.DaemonThreads;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The directory beneath a mount that an ordinary user has replaced. Programs see it between the two
 * runs of fusermount, and what they write there is moved into the new mount.
 *
 * <p>A program can keep a file open there, or stay in the directory. So the sweeps go on as long as
 * the mount, and a file moves only when nobody can write it any more. What the earlier mount has
 * hidden stays.
 *
 * <p>A child process does the moving, because a node that is killed during a call on its own mount
 * could not end. One thread sweeps, and any may ask for {@link #trouble}.
 */
final class BareDirectory implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BareDirectory.class);

  /** Covers coarse timestamps, and the clock of an NFS server. */
  private static final Duration CLOCK_SLACK = Duration.ofSeconds(2);

  private static final Backoff SWEEPS = Backoff.ofMillis(50, 2000);

  /** How long the start of the mount waits for the first sweep, and its end for the last. */
  private static final Duration PATIENCE = Duration.ofSeconds(10);

  private final Path mountPoint;
  private final int descriptor;
  private final Instant uncovered;

  /** The names at the top that were there before programs could see the directory. */
  private final Set<String> hidden = new HashSet<>();

  private final Thread sweeper = DaemonThreads.create(this::sweepUntilClosed, "fuse-beneath");
  private final CountDownLatch firstSweep = new CountDownLatch(1);
  private volatile String trouble = "";
  private volatile String lastRenaming = "";

  /** What one sweep has found, by paths in {@link RawNames}. Parents come before children. */
  private record Found(List<String> movable, List<String> directories, List<String> staying) {}

  /**
   * Opens the directory while nothing is mounted on it.
   *
   * @param detached a time just before the dead mount was removed
   */
  BareDirectory(Path mountPoint, Instant detached) throws IOException {
    this.mountPoint = mountPoint;
    this.uncovered = detached.minus(CLOCK_SLACK);
    this.descriptor = AtSyscalls.openDirectory(RawNames.of(mountPoint));
    try {
      for (String name : namesIn(".")) {
        FileStat entry = AtSyscalls.statIfThere(descriptor, name);
        if (entry != null && !isNew(entry)) {
          hidden.add(name);
        }
      }
    } catch (IOException e) {
      LibC.INSTANCE.close(descriptor);
      throw e;
    }
  }

  /** Call it when the new mount answers. Returns when the closed files have been moved. */
  void moveIntoMount() {
    sweeper.start();
    try {
      var _ = firstSweep.await(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  /** What is beneath the mount and cannot be moved now; empty: nothing. */
  String trouble() {
    return trouble;
  }

  /** Names a file that has got another name, because the mount had its own; empty: none. */
  String lastRenaming() {
    return lastRenaming;
  }

  private void sweepUntilClosed() {
    try {
      for (int sweeps = 1; ; sweeps++) {
        try {
          trouble = sweep();
        } catch (IOException e) {
          trouble = "files beneath " + mountPoint + " cannot be moved into it: " + e.getMessage();
        }
        firstSweep.countDown();
        TimeUnit.NANOSECONDS.sleep(SWEEPS.pause(sweeps).toNanos());
      }
    } catch (InterruptedException e) {
      LOG.debug("No more sweeps beneath {}", mountPoint);
    }
  }

  /** Returns the trouble. */
  private String sweep() throws IOException, InterruptedException {
    Found found = new Found(new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    search(".", found, new FileWriters(descriptor, mountPoint));
    String failures = found.movable.isEmpty() ? "" : move(found.movable);
    for (int i = found.directories.size() - 1; i >= 0; i--) {
      if (failures.isEmpty() && namesIn(found.directories.get(i)).isEmpty()) {
        AtSyscalls.remove(descriptor, found.directories.get(i), true);
      }
    }
    if (!failures.isEmpty()) {
      throw new IOException(failures);
    }
    return found.staying.isEmpty()
        ? ""
        : ("programs have written %s beneath the mount, such as %s: each of your own moves into"
                + " the mount when it is closed")
            .formatted(
                CountFormat.files(found.staying.size()),
                mountPoint.resolve(RawNames.shown(found.staying.get(0))).normalize());
  }

  private void search(String directory, Found found, FileWriters writers) throws IOException {
    for (String name : namesIn(directory)) {
      String path = directory + "/" + name;
      FileStat entry = AtSyscalls.statIfThere(descriptor, path);
      if (entry == null || !isNew(entry) || (directory.equals(".") && hidden.contains(name))) {
        continue;
      }
      if (entry.uid() != Processes.ownUser() || (entry.isFile() && writers.mayWrite(path, entry))) {
        found.staying.add(path);
        continue;
      }
      found.movable.add(path);
      if (entry.isDirectory()) {
        found.directories.add(path);
        search(path, found, writers);
      }
    }
  }

  private boolean isNew(FileStat entry) {
    return entry.changed().isAfter(uncovered);
  }

  private List<String> namesIn(String directory) throws IOException {
    int flags = LibC.O_RDONLY | LibC.O_DIRECTORY | AtSyscalls.O_NOFOLLOW;
    int listed = AtSyscalls.open(descriptor, directory, flags, 0);
    try {
      return AtSyscalls.list(listed).stream().map(AtSyscalls.Entry::name).toList();
    } finally {
      LibC.INSTANCE.close(listed);
    }
  }

  /** Returns the last complaint if something has not moved; otherwise an empty text. */
  private String move(List<String> paths) throws IOException, InterruptedException {
    Process mover =
        new ProcessBuilder("xargs", "-0", "/bin/sh", "-c", script(), "sh", mountPoint.toString())
            .directory(new File("/proc/" + ProcessHandle.current().pid() + "/fd/" + descriptor))
            .redirectErrorStream(true)
            .start();
    try {
      DaemonThreads.start(() -> feed(mover, paths), "fuse-beneath-names");
      List<String> said = mover.inputReader(StandardCharsets.UTF_8).lines().toList();
      if (mover.waitFor() != 0) {
        return said.isEmpty() ? "the move was ended" : said.getLast();
      }
      LOG.info(
          "Moved {} from beneath {} into it", CountFormat.of(paths.size(), "name"), mountPoint);
      for (String renaming : said) {
        LOG.warn("{}", renaming);
        lastRenaming = renaming;
      }
      return "";
    } finally {
      mover.destroy();
    }
  }

  private static void feed(Process mover, List<String> paths) {
    try (OutputStream names = mover.getOutputStream()) {
      names.write(String.join("\0", paths).getBytes(StandardCharsets.ISO_8859_1));
    } catch (IOException e) {
      LOG.debug("The move has ended early, as its exit code tells", e);
    }
  }

  private static String script() throws IOException {
    try (InputStream text = BareDirectory.class.getResourceAsStream("move-into-mount.sh")) {
      return new String(Objects.requireNonNull(text).readAllBytes(), StandardCharsets.UTF_8);
    }
  }

  /** Call it before the mount ends. What has not moved by then stays in the directory. */
  @Override
  public void close() {
    sweeper.interrupt();
    try {
      sweeper.join(PATIENCE.toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    if (!sweeper.isAlive()) { // else another file could get the number while it is in use
      LibC.INSTANCE.close(descriptor);
    }
  }
}
