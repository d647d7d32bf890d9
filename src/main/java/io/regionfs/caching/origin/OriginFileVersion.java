package io.regionfs.caching.origin;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.posix.FileStat;
import io.regionfs.metadata.ProtoConversions;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.stream.Stream;

/**
 * One version of a file at its origin. A program can set the modification time back, but not the
 * change time. The cache keeps that as the birth time of its inode. Two files can have equal
 * versions: see {@link FileIdentities}.
 *
 * @param mtime nanoseconds since 1970, as {@code ctime}
 */
record OriginFileVersion(long size, long mtime, long ctime) {
  /** A second change within this time may get the same change time. */
  private static final Duration TICK = Duration.ofMillis(20);

  /** The same for a filesystem that keeps whole seconds. */
  private static final Duration COARSE_TICK = TICK.plusSeconds(1);

  /** By so much the origin's clock may be wrong. */
  static final Duration CLOCK_SKEW = Duration.ofMinutes(5);

  static OriginFileVersion of(FileStat stat) {
    return new OriginFileVersion(stat.size(), nanos(stat.modified()), nanos(stat.changed()));
  }

  static OriginFileVersion of(Attributes cached) {
    return new OriginFileVersion(cached.size(), nanos(cached.mtime()), nanos(cached.btime()));
  }

  private static long nanos(Instant time) {
    return ProtoConversions.nanos(ProtoConversions.time(time));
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

  /**
   * How long a change at the origin can still leave this version as it is. Bytes that are read
   * earlier may not be its last ones; git calls such a file "racily clean". Whatever the origin's
   * clock says, its tick had begun when the version was imported.
   */
  Duration untilSettled(Instant imported, Instant now) {
    Instant changed = Instant.ofEpochSecond(0, ctime);
    if (!isWithin(CLOCK_SKEW, changed, now)) {
      return Duration.ZERO;
    }
    Duration tick = isWholeSecond(changed) ? COARSE_TICK : TICK;
    return Stream.of(changed, imported)
        .filter(time -> isWithin(tick, time, now))
        .map(time -> Duration.between(now, time.plus(tick)))
        .max(Comparator.naturalOrder())
        .orElse(Duration.ZERO);
  }

  static boolean isWholeSecond(Instant time) {
    return time.equals(time.truncatedTo(ChronoUnit.SECONDS));
  }

  private static boolean isWithin(Duration most, Instant one, Instant other) {
    return Duration.between(one, other).abs().compareTo(most) < 0;
  }

  boolean hasTimesOf(OriginFileVersion other) {
    return mtime == other.mtime && ctime == other.ctime;
  }
}
