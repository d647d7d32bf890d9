package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.DeepPath;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.NameFinder;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/**
 * What a file shows without being opened.
 *
 * @param version of its bytes; empty if it has none
 * @param isWritten whether a program has it open for writing, as far as that is known
 */
public record FileStatus(String name, FileStat stat, String version, boolean isWritten) {
  private static final Duration POLL = Duration.ofMillis(20);

  /** Empty if the name leads to no regular file. */
  public static Optional<FileStatus> of(int root, String name) throws IOException {
    return ofAny(root, name).filter(status -> status.stat.isFile());
  }

  private static Optional<FileStatus> ofAny(int root, String name) throws IOException {
    try (DeepPath at = DeepPath.of(root, name)) {
      FileStat stat = AtSyscalls.stat(at.directory(), at.path());
      if (stat.isDirectory()) {
        MountAttributes.requireCurrent(at.directory(), at.path());
      }
      String version = stat.isFile() ? MountAttributes.version(root, name) : null;
      return Optional.of(
          new FileStatus(name, stat, Objects.requireNonNullElse(version, ""), "".equals(version)));
    } catch (SystemCallException e) {
      HeldTree.requireRace(root, name, e);
      return Optional.empty();
    }
  }

  /**
   * As {@link #of}, but waits for a file's version, which comes a moment after its last close.
   *
   * @param deadline by {@link System#nanoTime}
   */
  public static Optional<FileStatus> afterClose(int root, String name, long deadline)
      throws IOException {
    while (true) {
      Optional<FileStatus> status = of(root, name);
      if (status.filter(FileStatus::isWritten).isEmpty() || System.nanoTime() - deadline >= 0) {
        return status;
      }
      LockSupport.parkNanos(POLL.toNanos());
    }
  }

  /**
   * Lists a directory. Reads the first byte of a file, even an empty one: a lost one can look so.
   */
  public boolean isLost(int root) {
    try (SavedFile file = SavedFile.open(root, name)) {
      file.requireReadable();
      if (file.stat().isDirectory()) {
        new NameFinder(root, Exclusions.NONE, new Progress()).findNew(name, any -> true, any -> {});
      }
    } catch (SystemCallException e) {
      return e.errno() == Errno.EIO.code();
    }
    return false;
  }

  /**
   * A directory and all that is below it, in no order, and not at one moment.
   *
   * @param blocked gets the names that show no current attributes, as those delegated to a dead
   *     host do
   */
  public static Collection<FileStatus> below(
      int root, Exclusions excluded, Workers workers, Consumer<String> blocked) throws IOException {
    List<String> names = new ArrayList<>();
    new NameFinder(root, excluded, new Progress()).findAll(names::add);
    Collection<FileStatus> found = new ConcurrentLinkedQueue<>();
    workers.forEach(
        names,
        name -> {
          try {
            ofAny(root, name).ifPresent(found::add);
          } catch (LostFileException e) {
            if (name.isEmpty()) {
              throw e;
            }
            blocked.accept(name);
          }
        });
    return found;
  }
}
