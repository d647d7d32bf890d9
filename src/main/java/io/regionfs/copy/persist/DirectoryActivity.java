package io.regionfs.copy.persist;

import static io.regionfs.copy.archive.ArchivePaths.upwards;

import io.regionfs.base.posix.FileStat;
import io.regionfs.copy.archive.snapshot.FileStatus;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Follows the names of a directory from look to look. For one thread at a time. */
final class DirectoryActivity {
  static final long LARGE_BYTES = 1 << 20;
  private static final Duration CLOSE_DELAY = Duration.ofMillis(500); // a mount reports closes late

  final QuietRule rule;
  final Map<String, Seen> seen = new TreeMap<>();
  Set<String> blocked = Set.of(); // what was seen at and below these names stays

  /**
   * One name. It {@code isSteady} if its last change has followed the one before without a pause.
   */
  static final class Seen {
    final String name;
    final boolean isMarker;
    boolean isDirectory;
    boolean isOpen;
    boolean isLog;
    boolean wasLogAtTheStart;
    boolean wasTruncated;
    boolean isLarge; // also after a truncation
    boolean isSteady;
    long size;
    Instant modified = Instant.MIN;
    Instant began = Instant.EPOCH; // of its last writing
    Instant sized = Instant.EPOCH; // since when that writing has kept the size
    Instant changed = Instant.EPOCH;
    Instant active = Instant.EPOCH; // when it last changed or was open

    Seen(String name, boolean isDirectory, QuietRule rule) {
      this.name = name;
      this.isDirectory = isDirectory;
      this.isMarker = !isDirectory && rule.markers().matches(name);
    }

    /** Whether it has neither changed nor been open for writing since then. */
    boolean hasEndedBy(Instant time) {
      return !changed.isAfter(time) && !active.minus(CLOSE_DELAY).isAfter(time);
    }

    /** Whether a file that keeps failing passes is a log, a database or a mapped buffer. */
    boolean looksLikeLog() {
      return isLog || (isOpen && !wasTruncated && isSteady);
    }
  }

  DirectoryActivity(QuietRule rule) {
    this.rule = rule;
  }

  /** A generation stands for the looks of earlier processes. */
  void startFrom(Manifest base) {
    for (Manifest.Entry entry : base.entries()) {
      Seen one = new Seen(entry.name(), entry.file().isDirectory(), rule);
      seen.putIfAbsent(one.name, one);
      one.size = entry.file().size();
      one.isLarge = one.size >= LARGE_BYTES;
      one.modified = entry.file().modified();
      one.began =
          one.sized = one.changed = one.active = earlier(one.modified, base.header().time());
      one.isOpen = entry.version().isEmpty();
      one.isLog = one.wasLogAtTheStart = entry.log();
    }
  }

  List<Seen> files() {
    return Lists.only(seen.values(), one -> !one.isDirectory);
  }

  List<Seen> directories() {
    return Lists.only(seen.values(), one -> one.isDirectory);
  }

  List<Seen> markers() {
    return Lists.only(seen.values(), one -> one.isMarker);
  }

  Set<String> logs() {
    return Lists.setOf(Lists.only(seen.values(), one -> one.isLog), one -> one.name);
  }

  /** A lost file is not written any more, even if it stays open. */
  void look(Collection<FileStatus> names, Map<String, Instant> lost, Instant now) {
    Set<String> all = Lists.setOf(names, FileStatus::name);
    seen.keySet().removeIf(one -> !all.contains(one) && upwards(one).noneMatch(blocked::contains));
    for (FileStatus status : names) {
      boolean isDirectory = status.stat().isDirectory();
      Seen one = seen.computeIfAbsent(status.name(), name -> new Seen(name, isDirectory, rule));
      one.isDirectory = isDirectory;
      follow(
          one, status.stat(), status.isWritten(), earlier(now, lost.getOrDefault(one.name, now)));
    }
  }

  private void follow(Seen one, FileStat stat, boolean isOpen, Instant now) {
    if (one.isOpen && stat.changed().isBefore(one.changed) && stat.size() < one.size) {
      return; // its host is lost, so it shows the attributes from before its open
    }
    boolean hasChanged = one.size != stat.size() || !one.modified.equals(stat.modified());
    one.changed = hasChanged ? earlier(stat.changed(), now) : one.changed; // clocks differ
    if (hasChanged || isOpen) {
      Instant time = hasChanged ? one.changed : now;
      boolean becomesLarge = !one.isLarge && stat.size() >= LARGE_BYTES;
      boolean grows = one.size > 0 && stat.size() > one.size && !one.wasTruncated;
      boolean keepsSize = stat.size() == one.size;
      // Nobody looks during a pass, so a close may be seen long after the last look.
      one.isSteady = (one.isOpen && (isOpen || keepsSize)) || !rule.isPause(one.active, time);
      one.sized = one.isSteady && keepsSize ? one.sized : time;
      one.began = one.isSteady || grows ? one.began : time;
      one.isLog &= (one.isSteady || grows || isOpen) && stat.size() >= one.size && !becomesLarge;
      one.wasTruncated |= stat.size() < one.size;
      one.isLarge |= becomesLarge;
      one.active = isOpen ? now : time;
    }
    one.isOpen = isOpen;
    one.size = stat.size();
    one.modified = stat.modified();
  }

  static Instant earlier(Instant one, Instant other) {
    return one.isBefore(other) ? one : other;
  }
}
