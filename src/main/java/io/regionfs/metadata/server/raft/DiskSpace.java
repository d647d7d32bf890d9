package io.regionfs.metadata.server.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Watches the free space on the log's disk, and keeps a reserve. Other programs can fill a disk to
 * the last byte, so the reserve is a file, which is deleted when the log needs its space. Safe for
 * use by many threads.
 */
final class DiskSpace {
  private static final Logger LOG = LoggerFactory.getLogger(DiskSpace.class);
  private static final int BLOCK_BYTES = 256 << 10;

  static final long RESERVE_BYTES = 24 << 20;

  /**
   * With less, nothing is appended: RocksDB may need a new write-ahead log and a table at any time,
   * and a write that fails stops the engine, and queries with it.
   */
  static final long FLOOR_BYTES = 10 << 20;

  private static final long SMALL_SNAPSHOT_BYTES = 1 << 20;

  private final Path directory;
  private final Path reserve;
  private final long minFreeBytes;
  private final LongSupplier freeBytes;
  private volatile String shortage = "";
  private volatile long neededBytes;

  /** Whether the reserve was deleted. Its space does not count as free until it is made again. */
  @GuardedBy("this")
  private boolean released;

  @GuardedBy("this")
  private boolean wasBelowFloor;

  /** Whether the file is complete, or could not be written although there was room. */
  private volatile boolean reserved;

  DiskSpace(Path directory, long minFreeBytes, LongSupplier freeBytes) {
    this.directory = directory;
    this.reserve = directory.resolve(LogDirectory.RESERVE);
    this.minFreeBytes = minFreeBytes;
    this.freeBytes = freeBytes;
    this.reserved = reserve.toFile().length() == RESERVE_BYTES;
  }

  /** Why there is room only for some commands; empty if there is room for all. */
  String shortage() {
    return shortage;
  }

  /**
   * Measures the free space. To be called several times a second.
   *
   * @param snapshotBytes space that stays free for the next snapshot, because only a snapshot
   *     shortens the log
   */
  synchronized void check(long snapshotBytes) {
    neededBytes = minFreeBytes + snapshotBytes;
    long free = freeBytes.getAsLong();
    boolean isShort = free - (released ? RESERVE_BYTES : 0) < neededBytes;
    released &= isShort;
    if (isShort == shortage.isEmpty()) {
      shortage =
          isShort
              ? String.format(
                  "no room for the log: %s has less than %d MiB free", directory, neededBytes >> 20)
              : "";
      LOG.warn("{}", isShort ? shortage : "There is room for the log again");
    }
    // A follower appends without asking. Waiting one turn lets a program that fills the disk fail.
    boolean belowFloor = isShort && free < FLOOR_BYTES;
    if (belowFloor && wasBelowFloor) {
      release();
    }
    wasBelowFloor = belowFloor;
  }

  /** Whether an entry can be appended. Gives the reserve to the log if that is necessary. */
  boolean mayAppend() {
    if (isAboveFloor()) {
      return true;
    }
    release();
    return isAboveFloor();
  }

  private boolean isAboveFloor() {
    return shortage.isEmpty() || freeBytes.getAsLong() >= FLOOR_BYTES;
  }

  /**
   * Whether a snapshot may go on after so many bytes. A large one stops short of the floor, so
   * entries can still be appended. A small one also fits when the log has grown down to the floor.
   */
  boolean hasRoomForSnapshot(long writtenBytes) {
    long margin =
        writtenBytes < SMALL_SNAPSHOT_BYTES ? -SMALL_SNAPSHOT_BYTES : SMALL_SNAPSHOT_BYTES;
    return freeBytes.getAsLong() >= FLOOR_BYTES + margin;
  }

  private synchronized void release() {
    try {
      if (Files.deleteIfExists(reserve)) {
        released = true;
        reserved = false;
        LOG.info("The log uses its reserve of {} MiB", RESERVE_BYTES >> 20);
      }
    } catch (IOException e) {
      LOG.debug("Could not delete {}", reserve, e);
    }
  }

  /** Writes the reserve if it is missing and leaves enough room. Called by one thread. */
  void refill() {
    if (reserved || !shortage.isEmpty() || freeBytes.getAsLong() - RESERVE_BYTES < neededBytes) {
      return;
    }
    reserved = true;
    byte[] block = new byte[BLOCK_BYTES];
    ThreadLocalRandom.current().nextBytes(block); // a filesystem that compresses keeps no zeros
    try (OutputStream out = new FileOutputStream(reserve.toFile())) {
      for (long written = 0; written < RESERVE_BYTES; written += BLOCK_BYTES) {
        out.write(block);
      }
    } catch (IOException e) {
      LOG.warn("Could not set space aside in {}: {}", reserve, e.getMessage());
    }
  }
}
