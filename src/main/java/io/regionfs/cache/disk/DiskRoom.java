package io.regionfs.cache.disk;

import static io.regionfs.cache.disk.DiskDirectory.SUBDIRECTORIES;

import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.FilesystemStat;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiPredicate;

/**
 * Keeps a {@link DiskDirectory} within its limit, together with other processes. The file {@link
 * DiskDirectory#USAGE} has the bytes of each subdirectory, and is locked while they change. So a
 * start examines no piece. The bytes are counted again if that file is damaged or from an earlier
 * boot, and whenever a subdirectory is searched for pieces that can go.
 *
 * <p>A piece gives way only if it has not been used since the new piece's cache began, and for a
 * day if both have one origin. So a data set that does not fit keeps a fixed part, also from job to
 * job, and replaces the data sets of earlier jobs. The time of the last use is the file's mtime.
 * Safe for use by many threads.
 */
final class DiskRoom {
  private static final Duration KEPT_FOR_ITS_ORIGIN = Duration.ofDays(1);

  /** After a search in vain, which has examined every piece. */
  private static final Duration SEARCH_PAUSE = Duration.ofMinutes(10);

  /** Left to other programs, or a twentieth of a small filesystem. */
  private static final long LEFT_FREE_BYTES = 1L << 30;

  private static final int SUM = SUBDIRECTORIES * Long.BYTES;
  private static final int USAGE_BYTES = SUM + Long.BYTES;
  private static final int LOCK_EX = 2;
  private static final int LOCK_UN = 8;

  private final Environment environment;
  private final long mostBytes;
  private final long boot;

  /** By the times at which caches began. */
  private final Map<Instant, Instant> searchedInVain = new ConcurrentHashMap<>();

  DiskRoom(Environment environment, long mostBytes) throws IOException {
    this.environment = environment;
    this.mostBytes = mostBytes;
    this.boot = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).hashCode();
  }

  /**
   * Removes the piece's old file, and makes a new one of this size under a temporary name. Returns
   * its descriptor, or -1 if there is no room.
   */
  int create(DiskDirectory directory, PieceKey key, String temporary, int bytes, Instant since)
      throws IOException {
    int flags = LibC.O_RDWR | LibC.O_CREAT | FilesAt.O_NOFOLLOW;
    int usage = FilesAt.open(directory.descriptor, DiskDirectory.USAGE, flags, 0600);
    try {
      if (LibC.INSTANCE.flock(usage, LOCK_EX) < 0) {
        throw FilesAt.failure();
      }
      long[] used = load(directory, usage);
      int number = Integer.parseInt(temporary.substring(0, 2), 16);
      FileStat old = FilesAt.statIfThere(directory.descriptor, key.file());
      if (old != null) {
        directory.remove(key.file());
        used[number] = Math.max(0, used[number] - old.size());
      }
      boolean fits = makeRoom(directory, used, bytes, key, since);
      used[number] += fits ? bytes : 0;
      store(usage, used);
      return fits ? create(directory, number, temporary, bytes) : -1;
    } finally {
      LibC.INSTANCE.flock(usage, LOCK_UN); // a child process may share the descriptor
      LibC.INSTANCE.close(usage);
    }
  }

  /** The file gets its size now, so that a count meanwhile finds it. */
  private static int create(DiskDirectory directory, int number, String path, int bytes)
      throws IOException {
    if (FilesAt.statIfThere(directory.descriptor, DiskDirectory.subdirectory(number)) == null) {
      FilesAt.makeDirectory(directory.descriptor, DiskDirectory.subdirectory(number), 0700);
    }
    int flags = LibC.O_WRONLY | LibC.O_CREAT | LibC.O_EXCL;
    int file = FilesAt.open(directory.descriptor, path, flags, 0600);
    int unused = LibC.INSTANCE.ftruncate(file, bytes); // the write reports a failure
    return file;
  }

  private boolean makeRoom(
      DiskDirectory directory, long[] used, int bytes, PieceKey key, Instant since)
      throws IOException {
    FilesystemStat disk = FilesystemStat.of(directory.descriptor);
    long room = disk.availableBytes() + Arrays.stream(used).sum();
    long limit =
        mostBytes == 0
            ? room / 2
            : Math.min(mostBytes, room - Math.min(LEFT_FREE_BYTES, disk.bytes() / 20));
    Instant now = environment.timeOfDay();
    boolean searches = now.isAfter(searchedInVain.getOrDefault(since, Instant.MIN));
    int first = environment.random().nextInt(SUBDIRECTORIES);
    for (int searched = 0; Arrays.stream(used).sum() + bytes > limit; searched++) {
      if (!searches || bytes > limit) {
        return false;
      }
      if (searched == SUBDIRECTORIES) {
        searchedInVain.put(since, now.plus(SEARCH_PAUSE));
        return false;
      }
      String own = "/" + key.prefix();
      int number = (first + searched) % SUBDIRECTORIES;
      used[number] =
          count(
              directory,
              number,
              (file, last) ->
                  last.isBefore(since)
                      && (!file.contains(own) || last.isBefore(now.minus(KEPT_FOR_ITS_ORIGIN))));
    }
    return true;
  }

  /** Returns the bytes that stay. */
  private static long count(DiskDirectory directory, int number, BiPredicate<String, Instant> goes)
      throws IOException {
    long bytes = 0;
    for (Map.Entry<String, FileStat> piece : directory.pieces(number).entrySet()) {
      if (goes.test(piece.getKey(), piece.getValue().modified())) {
        directory.remove(piece.getKey());
      } else {
        bytes += piece.getValue().size();
      }
    }
    return bytes;
  }

  private long[] load(DiskDirectory directory, int usage) throws IOException {
    long[] used = new long[SUBDIRECTORIES];
    long memory = Memory.allocate(USAGE_BYTES);
    try {
      boolean valid =
          LibC.INSTANCE.pread(usage, memory, USAGE_BYTES, 0) == USAGE_BYTES
              && Memory.getLong(memory + SUM) == boot + PieceFiles.checksum(memory, SUM);
      for (int number = 0; number < SUBDIRECTORIES; number++) {
        used[number] =
            valid
                ? Memory.getLong(memory + (long) number * Long.BYTES)
                : count(directory, number, (file, last) -> false);
      }
      return used;
    } finally {
      Memory.free(memory);
    }
  }

  private void store(int usage, long[] used) throws IOException {
    long memory = Memory.allocate(USAGE_BYTES);
    try {
      for (int number = 0; number < SUBDIRECTORIES; number++) {
        Memory.putLong(memory + (long) number * Long.BYTES, used[number]);
      }
      Memory.putLong(memory + SUM, boot + PieceFiles.checksum(memory, SUM));
      if (LibC.INSTANCE.pwrite(usage, memory, USAGE_BYTES, 0) < 0) {
        throw FilesAt.failure();
      }
    } finally {
      Memory.free(memory);
    }
  }
}
