package io.regionfs.persist;

import io.regionfs.archive.FileStatus;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.NativeText;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.LongStream;

/**
 * Follows the files of a directory from look to look, to tell logs from checkpoints that are being
 * written. A <em>log</em> is open or grows for some time, and only ever grows slowly. For one
 * thread at a time.
 */
final class Activity {
  /**
   * An open file below this size is never large: it may be the log of a job without a checkpoint
   * yet.
   */
  static final long SMALL_BYTES = 1 << 20;

  private static final long LOG_BYTES_PER_SECOND = 1 << 20;

  /** A large file must be busy at every look for so long. */
  private static final Duration LARGE_LOG_AGE = Duration.ofMinutes(1);

  private final QuietRule rule;
  private Map<String, Seen> seen = Map.of();
  private Instant lastLook = Instant.EPOCH;

  /**
   * @param since when it began to behave as a log
   * @param changed its change time, but no later than the look that found it: another host's clock
   *     may be ahead
   */
  private record Seen(long size, Instant modified, Instant changed, Instant since, boolean isLog) {}

  /**
   * @param written the last change of a file that is no log
   * @param writesLargeFile whether such a file is large, and open for writing
   * @param unrest why the directory is not quiet; empty if it is
   */
  record Look(Set<String> logs, Instant written, boolean writesLargeFile, String unrest) {
    boolean isQuiet() {
      return unrest.isEmpty();
    }
  }

  Activity(QuietRule rule) {
    this.rule = rule;
  }

  /** A generation stands for the looks of earlier processes. */
  void startFrom(Manifest base) {
    if (seen.isEmpty()) {
      lastLook = base.header().time();
      seen = new HashMap<>();
      long largeBytes = largeBytes(base.files().stream().mapToLong(entry -> entry.file().size()));
      for (Manifest.Entry entry : base.files()) {
        seen.put(
            entry.file().name(),
            new Seen(
                entry.file().size(),
                entry.file().modified(),
                Instant.MAX,
                entry.file().size() < largeBytes || entry.growing() ? lastLook : Instant.MAX,
                entry.log()));
      }
    }
  }

  Set<String> logs() {
    return seen.entrySet().stream()
        .filter(one -> one.getValue().isLog)
        .map(Map.Entry::getKey)
        .collect(Collectors.toSet());
  }

  Look look(Collection<FileStatus> files, Instant now) {
    long closedBytes = largeBytes(files.stream().mapToLong(file -> file.stat().size()));
    long openBytes = Math.max(SMALL_BYTES, closedBytes);
    Map<String, Seen> next = new HashMap<>();
    List<FileStatus> others = new ArrayList<>();
    Instant written = Instant.EPOCH;
    String unrest = "";
    for (FileStatus file : files) {
      Seen one =
          follow(file, file.stat().size() >= (file.isWritten() ? openBytes : closedBytes), now);
      next.put(file.name(), one);
      Instant changed = file.isWritten() ? now : one.changed;
      if (!one.isLog) {
        others.add(file);
        if (changed.isAfter(written)) {
          written = changed;
          unrest =
              NativeText.shown(file.name())
                  + (file.isWritten() ? " was being written" : " had just changed");
        }
      }
    }
    seen = next;
    lastLook = now;
    boolean writesLargeFile =
        others.stream().anyMatch(file -> file.isWritten() && file.stat().size() >= openBytes);
    return new Look(
        logs(), written, writesLargeFile, isOld(written, rule.time(), now) ? "" : unrest);
  }

  private static long largeBytes(LongStream sizes) {
    return Math.max(
        CheckpointShapes.LEAST_BYTES, CheckpointShapes.largeBytes(sizes.max().orElse(0)));
  }

  private Seen follow(FileStatus file, boolean isLarge, Instant now) {
    FileStat stat = file.stat();
    Seen before = seen.get(file.name());
    boolean isSame =
        before != null && before.size == stat.size() && before.modified.equals(stat.modified());
    Instant changed = stat.changed();
    if (changed.isAfter(now)) {
      changed = before != null && isSame && before.changed.isBefore(now) ? before.changed : now;
    }
    boolean isBusy =
        file.isWritten() || (isLarge ? !isOld(stat.modified(), rule.time(), now) : !isSame);
    Instant since = now;
    boolean isLog = false;
    if (before != null && (isSame || hasGrownSlowly(before.size, stat.size(), isLarge, now))) {
      since = Collections.min(List.of(before.since, now));
      isLog = before.isLog || (isBusy && isOld(since, isLarge ? LARGE_LOG_AGE : rule.time(), now));
    }
    return new Seen(
        stat.size(), stat.modified(), changed, isLarge && !isBusy ? Instant.MAX : since, isLog);
  }

  private boolean hasGrownSlowly(long from, long to, boolean isLarge, Instant now) {
    long seconds = 1 + Duration.between(lastLook, now).abs().toSeconds();
    return to > from
        && to - from <= seconds * LOG_BYTES_PER_SECOND
        && (!isLarge || to - from <= from);
  }

  private static boolean isOld(Instant time, Duration age, Instant now) {
    return !time.isAfter(now.minus(age));
  }
}
