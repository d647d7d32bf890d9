package io.regionfs.persist;

import static io.regionfs.persist.Changes.only;
import static java.util.stream.Collectors.toSet;

import io.regionfs.archive.FileNames;
import io.regionfs.archive.FileStatus;
import io.regionfs.posix.FileStat;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.Collections;
import java.util.List;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;

/**
 * Follows the names of a directory from look to look: when each was written, and whether it is a
 * <em>log</em>. That is any file which changes all the time, also a summary or a database. For one
 * thread at a time.
 */
final class Activity {
  static final long LARGE_BYTES = 1 << 20;
  static final long TINY_BYTES = 4096;
  private static final long LOG_BYTES_PER_SECOND = 1 << 20;
  private static final int LOG_CHANGES = 3;

  private final QuietRule rule;
  final NavigableMap<String, Seen> seen = new TreeMap<>();

  /** The names that the start of this run has not loaded. */
  Set<String> leftOut = Set.of();

  /** The names in the generation with the last finished save. */
  Set<String> saved = Set.of();

  private Instant lastLook = Instant.EPOCH;
  private Instant lastMarker = Instant.EPOCH;

  /** The last marker that has followed other files in this run, and the marker before. */
  private Instant saveEnd = Instant.MIN;

  private Instant saveStart = Instant.EPOCH;

  /** What is known of one name. Only {@link Activity} changes it. */
  static final class Seen {
    final String name;
    final String directory;
    boolean isDirectory;
    boolean isMarker;
    boolean isOpen;
    boolean isLog;
    boolean wasTruncated;
    long size;

    /** The job writes it apart from its saves. If it was early, that is only likely. */
    boolean isBeside;

    boolean wasEarly;
    boolean wasInSave;

    /** A truncation does not make a large file a small one. */
    long mostBytes;

    Instant modified = Instant.MIN;
    Instant changed = Instant.MIN;
    Instant appeared = Instant.MAX;

    /** Of its last writing. Neither is later than the look: another host's clock may be ahead. */
    Instant began = Instant.EPOCH;

    Instant ended = Instant.EPOCH;

    /** When it was last opened, or grew fast. */
    private Instant slowSince = Instant.EPOCH;

    /** The changes since then. */
    private int edits;

    /** How often it was written anew since the last marker or pause. */
    private int rewrites;

    Seen(String name, QuietRule rule) {
      this.name = name;
      this.directory = FileNames.parent(name);
      this.isMarker = rule.markers().matches(name);
    }

    boolean isAfter(Seen other) {
      return modified.isAfter(other.modified);
    }

    boolean wasRenamed() {
      return changed.isAfter(modified);
    }

    boolean isLarge() {
      return mostBytes >= LARGE_BYTES;
    }
  }

  Activity(QuietRule rule) {
    this.rule = rule;
  }

  /** A generation stands for the looks of earlier processes. */
  void startFrom(Manifest base) {
    if (seen.isEmpty()) {
      lastLook = base.header().time();
      for (Manifest.Entry entry : base.files()) {
        Seen one = seen.computeIfAbsent(entry.name(), name -> new Seen(name, rule));
        one.size = one.mostBytes = entry.file().size();
        one.modified = entry.file().modified();
        one.began = one.ended = Collections.min(List.of(one.modified, lastLook));
        one.isLog = entry.log();
        lastMarker = one.isMarker && one.modified.isAfter(lastMarker) ? one.modified : lastMarker;
      }
    }
  }

  Set<String> logs() {
    return seen.values().stream().filter(one -> one.isLog).map(one -> one.name).collect(toSet());
  }

  /** A pass could not read this file, because it changed each time. */
  void onBusy(Seen file, Instant watchedSince) {
    file.isLog |= file.isOpen && !file.wasTruncated && !file.slowSince.isAfter(watchedSince);
  }

  void look(Collection<FileStatus> names, Instant now) {
    seen.keySet().retainAll(names.stream().map(FileStatus::name).collect(toSet()));
    Instant marker = lastMarker;
    for (FileStatus status : only(names, any -> seen(any).isMarker && !any.stat().isDirectory())) {
      marker = Collections.max(List.of(marker, status.stat().modified()));
    }
    for (FileStatus status : only(names, any -> !seen(any).isMarker && !seen(any).isLog)) {
      FileStat stat = status.stat();
      boolean isForMarker = stat.modified().isAfter(lastMarker) && !stat.modified().isAfter(marker);
      if (isForMarker && stat.isFile() && stat.size() >= TINY_BYTES) {
        saveStart = lastMarker;
        saveEnd = marker;
      }
    }
    for (FileStatus status : names) {
      follow(seen(status), status, marker, now);
    }
    lastLook = now;
    lastMarker = marker;
  }

  private Seen seen(FileStatus status) {
    return seen.computeIfAbsent(status.name(), name -> new Seen(name, rule));
  }

  private void follow(Seen one, FileStatus status, Instant marker, Instant now) {
    FileStat stat = status.stat();
    one.isDirectory = stat.isDirectory();
    one.isMarker &= !one.isDirectory;
    if (one.isOpen && stat.changed().isBefore(one.changed) && stat.size() < one.size) {
      return; // its host is lost, so it shows the attributes from before its open
    }
    boolean hasChanged = one.size != stat.size() || !one.modified.equals(stat.modified());
    boolean hasPaused = !one.isOpen && rule.isPause(one.ended, lastLook);
    if (rule.hasMarkers() ? marker.isAfter(lastMarker) && !one.isLog : hasPaused) {
      one.rewrites = 0;
    }
    if (!one.isOpen) {
      one.slowSince = now;
      one.edits = 0;
    }
    if (stat.modified().isAfter(marker) && one.modified.isBefore(saveEnd) && !one.isOpen) {
      learn(one, stat.modified());
    }
    if (hasChanged && !one.modified.equals(Instant.MIN)) {
      count(one, status, marker.isAfter(lastMarker) && stat.modified().isAfter(marker), now);
    }
    if (hasChanged || status.isWritten()) {
      Instant last = Collections.min(List.of(stat.changed(), now));
      one.began = one.isOpen ? one.began : last;
      one.ended = status.isWritten() ? now : last;
    }
    one.isOpen = status.isWritten();
    one.size = stat.size();
    one.mostBytes = Math.max(one.isLog && !one.wasTruncated ? 0 : one.mostBytes, one.size);
    one.modified = stat.modified();
    one.changed = stat.changed();
    one.appeared = Collections.min(List.of(one.appeared, one.changed));
    boolean staysOpen = one.isOpen && !one.wasTruncated && rule.isPause(one.slowSince, now);
    one.isLog |= staysOpen && (!one.isLarge() || one.edits >= LOG_CHANGES);
    one.isLog = stat.isFile() && !one.isMarker && (one.isLog || one.rewrites >= LOG_CHANGES);
  }

  /** The file is written again after a marker. Had the job written it for that marker? */
  private void learn(Seen one, Instant written) {
    if (one.modified.isAfter(saveStart)) {
      Duration lead = Duration.between(one.modified, saveEnd);
      boolean isEarly = lead.compareTo(Duration.between(saveStart, one.modified)) > 0;
      one.isBeside &= isEarly || rule.isPause(one.modified, saveEnd);
      one.isBeside |= isEarly && lead.toMinutes() > 0;
      one.wasEarly = isEarly && lead.toSeconds() > 0;
      one.wasInSave = true;
    } else if (one.modified.equals(Instant.MIN)) {
      one.isBeside = !saved.contains(one.name);
    } else {
      // If the marker is new too, the look may have missed a whole save of this file.
      boolean hadTime = rule.isPause(lastLook, saveEnd) && rule.isPause(saveEnd, written);
      boolean isLikely = hadTime || !rule.isPause(one.modified, saveStart);
      one.isBeside |= !(saveEnd.isAfter(lastMarker) && isLikely);
    }
  }

  private void count(Seen one, FileStatus status, boolean followsNewMarker, Instant now) {
    long growth = status.stat().size() - one.size;
    long millis = Math.max(1000, Duration.between(lastLook, now).toMillis());
    boolean isOpen = status.isWritten();
    if (growth < 0) {
      one.isLog &= isOpen;
      one.wasTruncated |= !one.isLog || one.rewrites >= LOG_CHANGES;
      one.rewrites++;
    } else if (one.isOpen && isOpen && followsNewMarker && !one.wasTruncated) {
      one.rewrites = LOG_CHANGES; // the save has not waited for it
    } else if (growth > millis * LOG_BYTES_PER_SECOND / 1000) {
      one.isLog = false;
      one.slowSince = now;
      one.edits = 0;
    } else if (one.isOpen) {
      one.edits++;
    } else {
      one.rewrites++;
      one.isLog |= !isOpen && !one.isLarge() && growth > 0 && growth < TINY_BYTES + one.size / 8;
    }
  }
}
