package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import java.time.Duration;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Remembers what files looked like at their origins, so that an open file can go on after a change
 * that has left its bytes alone. A <i>fingerprint</i> is the {@linkplain FileIdentities#ofInode
 * inode} and a {@linkplain Samples sample} at some size. Each host knows those of the files that it
 * has read there, and asks the others only after a change. Safe for use by many threads.
 *
 * <p>A file that grows all the time has changed again before its new version is first read. So the
 * host that notices a change takes a fingerprint before the new version is made. For a moment, this
 * <i>forerunner</i> vouches for the new version.
 */
final class Fingerprints {
  /** Of small files, and of large ones, which a data set of small files must not displace. */
  private static final int MOST_REMEMBERED = 16_384;

  /** Longer than an open waits for the new version. */
  private static final long TAKE_OVER_NANOS = Duration.ofSeconds(15).toNanos();

  /** For the opens that have waited for the new version, and now resolve their paths again. */
  private static final long GRACE_NANOS = Duration.ofSeconds(2).toNanos();

  private final Environment environment;

  @GuardedBy("this")
  private final Map<InodeId, Print> ofSmall = BoundedMap.lru(MOST_REMEMBERED);

  @GuardedBy("this")
  private final Map<InodeId, Print> ofLarge = BoundedMap.lru(MOST_REMEMBERED);

  /** By the paths of the files on this host, the oldest first. */
  @GuardedBy("this")
  private final Map<String, Forerunner> forerunners = BoundedMap.fifo(MOST_REMEMBERED);

  private volatile Question others = (file, forerunner) -> null;

  /**
   * @param inodeMarks as {@link FileIdentities#ofInode}
   */
  record Print(long inodeNumber, long inodeMarks, long size, long sample) {
    /** Whether a fingerprint that this host has just taken shows the same file and ends. */
    boolean matches(@Nullable Print taken) {
      return taken != null
          && inodeNumber == taken.inodeNumber
          && inodeMarks == taken.inodeMarks
          && size == taken.size
          && sample == taken.sample;
    }
  }

  private record Forerunner(Print print, long ctime, long untilNanos) {}

  /** Asks the other hosts for {@link #own} or {@link #ownForerunner}. Null if none has one. */
  @FunctionalInterface
  interface Question {
    @Nullable Print ask(InodeId file, boolean forerunner);
  }

  Fingerprints(Environment environment) {
    this.environment = environment;
  }

  void askBy(Question question) {
    others = question;
  }

  /** The file has had its version with this fingerprint. The first one counts. */
  synchronized Print remember(InodeId file, Print print) {
    Map<InodeId, Print> all = print.size <= Attributes.SMALL_BYTES ? ofSmall : ofLarge;
    return all.computeIfAbsent(file, key -> print);
  }

  synchronized @Nullable Print own(InodeId file) {
    Print large = ofLarge.get(file);
    return large != null ? large : ofSmall.get(file);
  }

  /** May wait for other hosts. */
  @Nullable Print find(InodeId file) {
    Print known = own(file);
    if (known != null) {
      return known;
    }
    Print told = others.ask(file, false);
    return told == null ? null : remember(file, told);
  }

  /**
   * A read has found another version than this one. A new version that is under way keeps its own.
   */
  synchronized void onChanged(String path, OriginFileVersion old, Print now, long ctime) {
    long nanos = environment.nanos();
    forerunners.values().removeIf(one -> one.untilNanos - nanos < 0);
    Forerunner known = forerunners.get(path);
    if (known == null || known.ctime <= old.ctime()) {
      forerunners.put(path, new Forerunner(now, ctime, nanos + TAKE_OVER_NANOS));
    }
  }

  /** The new version is made, so the forerunner ends soon. */
  synchronized void onTakenOver(String path) {
    long nanos = environment.nanos();
    forerunners.computeIfPresent(
        path,
        (key, known) ->
            new Forerunner(
                known.print, known.ctime, nanos + Math.min(known.untilNanos - nanos, GRACE_NANOS)));
  }

  /** Null unless it was taken shortly before this version was made. */
  synchronized @Nullable Print ownForerunner(String path, OriginFileVersion version) {
    Forerunner known = forerunners.get(path);
    long nanos = environment.nanos();
    if (known == null
        || known.untilNanos - nanos < 0
        || known.ctime > version.ctime()
        || known.print.size > version.size()) {
      return null;
    }

    return known.print;
  }

  /** May wait for other hosts. */
  @Nullable Print findForerunner(String path, Origin.File file) {
    Print known = ownForerunner(path, file.version());
    return known != null ? known : others.ask(file.inode(), true);
  }
}
