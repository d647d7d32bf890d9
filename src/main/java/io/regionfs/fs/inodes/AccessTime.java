package io.regionfs.fs.inodes;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.threads.Environment;
import io.regionfs.metadata.Relatime;
import java.time.Duration;
import java.time.Instant;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The last access time of a file that is read on this host, while the file is open. Until the last
 * close, stat(2) on this host takes the access time from here, then from {@link UnreportedReads}.
 *
 * <p>With relatime, only the first read after a change moves the access time, so later reads cost
 * nothing. Safe for use by many threads.
 */
public final class AccessTime {
  /** The kernel's clock for file times is late by up to one tick: 1/HZ, and HZ is at least 100. */
  private static final Duration TICK = Duration.ofMillis(10);

  private final Environment environment;
  private final boolean kept;
  private final BiConsumer<Instant, @Nullable Instant> unreported;

  /** Whether a read has been recorded since the last change. Later reads are then ignored. */
  private volatile boolean noted;

  /** Whether this node has served a read since the last close. */
  private volatile boolean served;

  private volatile @Nullable Instant readAt;

  /** The service's access time as this node last saw it before it read the file. */
  private volatile @Nullable Instant committedBefore;

  /** When a program last set the access time. Reads by the kernel before this time are ignored. */
  private volatile Instant set = Instant.MIN;

  /**
   * @param kept false: reads do not move the access time, as with the mount option noatime
   * @param unreported takes the time of the read at the last close, and the committed access time
   *     before the read if that is known
   */
  AccessTime(
      Environment environment, boolean kept, BiConsumer<Instant, @Nullable Instant> unreported) {
    this.environment = environment;
    this.unreported = unreported;
    this.kept = kept;
  }

  /** The service has these attributes, if they are known. */
  void seen(@Nullable Attributes committed) {
    if (readAt == null) {
      committedBefore = committed == null ? null : committed.atime();
    }
  }

  public void read() {
    if (!kept) {
      return;
    }
    if (!served) {
      served = true;
    }
    if (!noted) {
      readAt = environment.timeOfDay();
      noted = true;
    }
  }

  /**
   * Records that the kernel has read the file itself (passthrough).
   *
   * @param time of the first such read; null if there was none
   */
  void readByKernel(@Nullable Instant time) {
    if (kept && !noted && time != null && time.isAfter(set)) {
      Instant now = environment.timeOfDay();
      Instant latest = time.plus(TICK);
      readAt = latest.isBefore(now) ? latest : now;
      noted = true;
    }
  }

  /** The file may have changed: the next read counts. */
  void changed() {
    noted = false;
  }

  /** A program has set the access time. */
  void set() {
    set = environment.timeOfDay();
    committedBefore = null;
    served = false;
    noted = false;
    readAt = null;
  }

  /**
   * The last local close. If others may have written the file, nobody knows which read was the
   * first after their write. Then the time of the close becomes the access time.
   */
  void closed(boolean written) {
    Instant read = written && served ? environment.timeOfDay() : readAt;
    if (read != null) {
      unreported.accept(read, committedBefore);
    }
    served = false;
    noted = false;
    readAt = null;
  }

  /**
   * The attributes that stat(2) shows.
   *
   * @param committed the attributes at the metadata service
   * @param byKernel see {@link #readByKernel}
   */
  Attributes shown(Attributes committed, @Nullable Instant byKernel) {
    seen(committed);
    Instant before = readAt;
    if (before != null && before.isBefore(committed.mtime())) {
      noted = false;
    }
    readByKernel(byKernel);
    Instant read = readAt;
    if (read == null) {
      return committed;
    }
    return Relatime.moves(read, committed) ? committed.withAtime(read) : committed;
  }
}
