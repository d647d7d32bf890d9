package io.regionfs.copy.archive;

import io.regionfs.base.posix.RawNames;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The owner and times of a member, from its extended header or else from its header. A value that
 * is malformed or out of range is reported and never used.
 *
 * @param name of the member
 */
record HeaderValues(String name, TarHeader header, PaxRecords pax, Progress progress) {
  /** For chown(2): the owner or group stays. */
  static final int NO_ID = -1;

  private static final long MOST_ID = 0xfffffffeL;

  /** Clocks of hosts differ a little. */
  private static final Duration FUTURE = Duration.ofMinutes(1);

  /** Keywords that are used, or that say nothing about the file. Source: pax(1). */
  private static final Set<String> KNOWN =
      Set.of(
          "atime",
          "charset",
          "comment",
          "ctime",
          "gid",
          "gname",
          "hdrcharset",
          "linkpath",
          "mtime",
          "path",
          "size",
          "uid",
          "uname");

  int uid() {
    return id("uid", header.uid());
  }

  int gid() {
    return id("gid", header.gid());
  }

  private int id(String key, long inHeader) {
    String text = pax.text(key);
    Long id = text == null ? Long.valueOf(inHeader) : pax.number(key);
    if (id != null && id >= 0 && id <= MOST_ID) {
      return id.intValue();
    }
    invalid(key, text == null ? Long.toString(inHeader) : text);
    return NO_ID;
  }

  @Nullable Instant accessed() {
    return extendedTime("atime");
  }

  Instant modified() {
    Instant time = extendedTime("mtime");
    if (time == null) {
      long seconds = header.modified();
      if (seconds < Instant.MIN.getEpochSecond() || seconds > Instant.MAX.getEpochSecond()) {
        invalid("mtime", Long.toString(seconds));
        return Instant.EPOCH;
      }
      time = Instant.ofEpochSecond(seconds);
    }
    if (time.isBefore(Instant.EPOCH)) {
      progress.warning(name, "its modification time is before 1970");
    } else if (time.isAfter(Instant.now().plus(FUTURE))) {
      progress.warning(name, "its modification time is in the future");
    }
    return time;
  }

  private @Nullable Instant extendedTime(String key) {
    String text = pax.text(key);
    Instant time = pax.time(key);
    if (text != null && time == null) {
      invalid(key, text);
    }
    return time;
  }

  private void invalid(String key, String value) {
    progress.problem(
        name,
        "the archive's %s '%s' is not valid and is not set".formatted(key, RawNames.shown(value)));
  }

  void warnOfUnknownKeywords() {
    for (String key : pax.all().keySet()) {
      if (!KNOWN.contains(key) && !key.startsWith(SparseMap.PREFIX) && !ArchivedXattrs.isKey(key)) {
        progress.warning(name, "the header keyword '" + RawNames.shown(key) + "' is ignored");
      }
    }
  }
}
