package io.regionfs.copy.archive.snapshot;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.SavedFile;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;

/**
 * Chooses how each file of one snapshot is held, and limits the descriptors and the heap for that.
 * Thread-safe.
 */
public final class HoldPolicy {
  /** A mount reports a close up to 200 ms late. */
  private static final Duration CLOSE_DELAY = Duration.ofMillis(500);

  private static final int MOST_FILE_BYTES = 16 << 20;
  private static final int MOST_HEAP_BYTES = 64 << 20;
  private static final int LARGE_BYTES = 1 << 20;
  private static final int MOST_DESCRIPTORS = 16_384;

  private final Map<String, Digest> known;
  private final Set<String> logs;
  private final Set<String> changing = ConcurrentHashMap.newKeySet();
  private final long closesReported = System.nanoTime() + CLOSE_DELAY.toNanos();
  private final Semaphore heapBytes = new Semaphore(MOST_HEAP_BYTES);
  private final Semaphore smallFiles = descriptors();
  private final Semaphore largeFiles = descriptors();
  private volatile boolean writersHaveEnded;

  /**
   * @param known by version: such files need not be opened
   * @param logs the names of files that are expected to grow
   * @param changing the names of files that have changed during earlier attempts
   */
  public HoldPolicy(Map<String, Digest> known, Set<String> logs, Set<String> changing) {
    this.known = known;
    this.logs = logs;
    this.changing.addAll(changing);
  }

  public HoldPolicy() {
    this(Map.of(), Set.of(), Set.of());
  }

  private static Semaphore descriptors() {
    return new Semaphore((int) Math.min(MOST_DESCRIPTORS, Descriptors.limit() / 4));
  }

  /**
   * Ends the reading of large files that were unfinished, so that a new snapshot can have them
   * whole.
   */
  public void onWritersEnded() {
    writersHaveEnded = true;
  }

  boolean isOutdated(FileStatus file) {
    return writersHaveEnded && file.isWritten() && file.stat().size() > MOST_FILE_BYTES;
  }

  /**
   * A shard that was finished or rewritten is still read only once, and by its own host. A long log
   * is not.
   */
  void onChanged(HeldFile file, FileStat now) {
    long growth = now.size() - file.size();
    boolean isAppended = file instanceof VersionedFile && growth > 0 && growth <= MOST_FILE_BYTES;
    if (file.isSameInode(now) && (now.size() <= MOST_FILE_BYTES || isAppended)) {
      changing.add(file.name());
    }
  }

  /** For the next attempt. */
  public Set<String> changing() {
    return Set.copyOf(changing);
  }

  /** The caller closes the result. */
  HeldFile open(int root, String name) throws IOException {
    boolean willChange = logs.contains(name) || changing.contains(name);
    FileStatus status =
        FileStatus.afterClose(root, name, willChange ? System.nanoTime() : closesReported)
            .orElse(null);
    if (status != null && !status.version().isEmpty()) {
      Digest digest = known.get(status.version());
      // Without a descriptor, the removal of a new file makes the snapshot useless.
      boolean opens = digest == null && (willChange || takeDescriptor(status));
      if (!opens || (!willChange && status.stat().size() > SampledFile.SAMPLE_BYTES)) {
        return new VersionedFile(root, SavedFile.open(root, name, opens), status, digest);
      }
    }
    SavedFile file = SavedFile.open(root, name);
    try {
      return new SampledFile(
          root, file, status == null ? new FileStatus(name, file.stat(), "", false) : status, this);
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /** Empty if the name does not lead to this version any more. The caller closes the result. */
  public Optional<HeldFile> openVersion(int root, String name, String version) throws IOException {
    Optional<FileStatus> status =
        FileStatus.of(root, name).filter(now -> now.version().equals(version));
    if (status.isEmpty()) {
      return Optional.empty();
    }
    try {
      String home = MountAttributes.home(root, name);
      HeldFile file =
          new VersionedFile(
              root, SavedFile.open(root, name, takeDescriptor(status.get())), status.get(), null);
      file.setHome(home);
      return Optional.of(file);
    } catch (SystemCallException e) {
      HeldTree.requireRace(root, name, e);
      return Optional.empty();
    }
  }

  private boolean takeDescriptor(FileStatus file) {
    return (file.stat().size() < LARGE_BYTES ? smallFiles : largeFiles).tryAcquire();
  }

  /** Returns the size if the file may be kept on the heap, and else 0. */
  int reserveHeap(String name, long size) {
    boolean isKept =
        changing.contains(name) && size <= MOST_FILE_BYTES && heapBytes.tryAcquire((int) size);
    return isKept ? (int) size : 0;
  }

  void releaseHeap(int bytes) {
    heapBytes.release(bytes);
  }
}
