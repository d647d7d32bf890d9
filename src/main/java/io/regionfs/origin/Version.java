package io.regionfs.origin;

import io.regionfs.meta.Messages;
import io.regionfs.model.Attributes;
import io.regionfs.posix.FileStat;
import java.time.Instant;

/**
 * One version of a file at its origin. A program can set the modification time back, but not the
 * change time. The cache keeps that as the birth time of its inode.
 *
 * @param mtime nanoseconds since 1970, as {@code ctime}
 */
record Version(long size, long mtime, long ctime) {
  static Version of(FileStat stat) {
    return new Version(stat.size(), nanos(stat.modified()), nanos(stat.changed()));
  }

  static Version of(Attributes cached) {
    return new Version(cached.size(), nanos(cached.mtime()), nanos(cached.btime()));
  }

  private static long nanos(Instant time) {
    return Messages.nanos(Messages.time(time));
  }

  /** For an origin that has nothing but a type and a version. */
  FileStat asStat(int type) {
    Instant modified = Instant.ofEpochSecond(0, mtime);
    return new FileStat(
        type, 0, 0, size, size, 1, 0, 0, 0, 0, modified, modified, Instant.ofEpochSecond(0, ctime));
  }

  boolean isOf(FileStat stat) {
    return stat.isFile() && equals(of(stat));
  }

  boolean hasTimesOf(Version other) {
    return mtime == other.mtime && ctime == other.ctime;
  }
}
