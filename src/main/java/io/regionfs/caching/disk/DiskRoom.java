package io.regionfs.caching.disk;

import static io.regionfs.caching.disk.DiskDirectory.SUBDIRECTORIES;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.disk.Supply.Unit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Keeps a {@link DiskDirectory} within its size and out of the reserve of each {@link Supply},
 * together with other processes.
 *
 * <p>A piece gives way to a new one only if it has not been used since the new piece's cache began.
 * If both have one origin, it stays for a day while this host is its keeper. So a data set that
 * does not fit keeps a fixed part, also from job to job, and replaces other data sets and other
 * hosts' shares. Any piece gives way to other files. The time of the last use is the file's mtime.
 * Safe for use by many threads.
 */
final class DiskRoom {
  private static final Duration KEPT_FOR_ITS_ORIGIN = Duration.ofDays(1);

  /** After a search in vain, which has examined every piece. */
  private static final Duration SEARCH_PAUSE = Duration.ofMinutes(10);

  /** How long a limit that only a failed write has shown is taken to hold. */
  private static final Duration HIDDEN_LIMIT = Duration.ofHours(1);

  private static final Duration LONGEST_WRITE = Duration.ofMinutes(1);

  private final Environment environment;
  private final long mostBytes;
  private final Supply.Source supplies;
  private final long boot;

  /** Until when, by {@link Claim#hostsSince}. */
  private final Map<Instant, Instant> searchedInVain = new ConcurrentHashMap<>();

  private volatile Hidden hidden = new Hidden(List.of(), Instant.MIN);

  /** The most that the directory may have. */
  private record Limit(Shortage name, Unit unit, long most) {}

  private record Hidden(List<Limit> limits, Instant until) {}

  DiskRoom(Environment environment, long mostBytes, Supply.Source supplies) throws IOException {
    this.environment = environment;
    this.mostBytes = mostBytes;
    this.supplies = supplies;
    this.boot = Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).hashCode();
  }

  /** Removes the piece's old file, and makes a new one of this size under a temporary name. */
  Shortage create(DiskDirectory directory, PieceKey key, String temporary, int bytes, Claim claim)
      throws IOException {
    try (Usage usage = Usage.lock(directory, boot)) {
      FileStat old = AtSyscalls.statIfThere(directory.descriptor, key.file());
      if (old != null) {
        usage.remove(key.file(), old.size());
      }
      Shortage shortage = makeRoom(directory, usage, bytes, key, claim);
      if (shortage == Shortage.NONE) {
        usage.add(temporary, bytes);
      }
      usage.store();
      if (shortage == Shortage.NONE) {
        directory.create(temporary, bytes);
      }
      return shortage;
    }
  }

  /** What the directory may have before it takes a piece of this size. */
  private List<Limit> limits(DiskDirectory directory, Usage usage, int bytes) throws IOException {
    List<Limit> all = new ArrayList<>();
    if (mostBytes != 0) {
      all.add(new Limit(Shortage.SIZE, Unit.BYTES, mostBytes));
    }
    for (Supply supply : supplies.of(directory.descriptor)) {
      long used = usage.of(supply.unit());
      all.add(new Limit(supply.name(), supply.unit(), supply.leavingReserve(used)));
      if (mostBytes == 0) {
        Shortage name = supply.unit() == Unit.BYTES ? Shortage.SIZE : supply.name();
        all.add(new Limit(name, supply.unit(), supply.half(used)));
      }
    }
    Hidden known = hidden;
    if (environment.timeOfDay().isBefore(known.until)) {
      all.addAll(known.limits);
    }
    all.replaceAll(
        one -> new Limit(one.name, one.unit, one.most - (one.unit == Unit.BYTES ? bytes : 1)));
    return all;
  }

  private static Shortage exceeded(List<Limit> limits, Usage usage) {
    return limits.stream()
        .filter(limit -> usage.of(limit.unit) > limit.most)
        .map(Limit::name)
        .findFirst()
        .orElse(Shortage.NONE);
  }

  private Shortage makeRoom(
      DiskDirectory directory, Usage usage, int bytes, PieceKey key, Claim claim)
      throws IOException {
    List<Limit> limits = limits(directory, usage, bytes);
    Instant now = environment.timeOfDay();
    if (limits.stream().anyMatch(limit -> limit.most < 0)
        || now.isBefore(searchedInVain.getOrDefault(claim.hostsSince(), Instant.MIN))) {
      return exceeded(limits, usage);
    }
    String prefix = "/" + key.prefix();
    int first = environment.random().nextInt(SUBDIRECTORIES);
    for (int searched = 0; exceeded(limits, usage) != Shortage.NONE; searched++) {
      if (searched == SUBDIRECTORIES) {
        searchedInVain.put(claim.hostsSince(), now.plus(SEARCH_PAUSE));
        break;
      }
      for (var piece : usage.list((first + searched) % SUBDIRECTORIES).entrySet()) {
        Instant used = piece.getValue().modified();
        if (piece.getKey().contains(prefix)
            ? isIdleOfSameOrigin(directory, piece.getKey(), used, claim)
            : used.isBefore(claim.began())) {
          usage.remove(piece.getKey(), piece.getValue().size());
        }
      }
    }
    return exceeded(limits, usage);
  }

  private boolean isIdleOfSameOrigin(
      DiskDirectory directory, String piece, Instant used, Claim claim) throws IOException {
    if (!used.isBefore(claim.hostsSince())) {
      return false;
    }
    Instant dayAgo = environment.timeOfDay().minus(KEPT_FOR_ITS_ORIGIN);
    if (used.isBefore(claim.began()) && used.isBefore(dayAgo)) {
      return true;
    }
    OptionalLong lot = directory.lotOf(piece);
    return lot.isEmpty() || !claim.keeps().test(lot.getAsLong());
  }

  /** Frees the reserves that other files have begun to use. Returns for which pieces have gone. */
  Shortage giveWay(DiskDirectory directory) throws IOException {
    if (supplies.of(directory.descriptor).stream().noneMatch(Supply::isShort)) {
      return Shortage.NONE;
    }
    try (Usage usage = Usage.lock(directory, boot)) {
      return shrink(usage, reserves(directory, usage));
    }
  }

  /** Of the supplies that are short. */
  private List<Limit> reserves(DiskDirectory directory, Usage usage) throws IOException {
    return supplies.of(directory.descriptor).stream()
        .filter(Supply::isShort)
        .map(one -> new Limit(one.name(), one.unit(), one.leavingReserve(usage.of(one.unit()))))
        .toList();
  }

  /**
   * The filesystem has refused a piece. If no supply explains that, as with the quotas of ZFS, the
   * directory gives up an eighth of its bytes and inodes, and stays at that size for a while.
   */
  void onRefused(DiskDirectory directory, Shortage cause) throws IOException {
    try (Usage usage = Usage.lock(directory, boot)) {
      List<Limit> limits = reserves(directory, usage);
      if (limits.isEmpty() && usage.of(Unit.INODES) > 0) {
        limits =
            List.of(
                new Limit(cause, Unit.BYTES, usage.of(Unit.BYTES) * 7 / 8),
                new Limit(cause, Unit.INODES, usage.of(Unit.INODES) * 7 / 8));
        hidden = new Hidden(limits, environment.timeOfDay().plus(HIDDEN_LIMIT));
      }
      var _ = shrink(usage, limits);
    }
  }

  /**
   * Each subdirectory is a random sample of all pieces. So its older half stands for the least
   * recently used ones, and no waiting program needs a search of the whole directory.
   */
  private Shortage shrink(Usage usage, List<Limit> limits) throws IOException {
    Shortage cause = exceeded(limits, usage);
    long before = usage.of(Unit.INODES);
    int number = environment.random().nextInt(SUBDIRECTORIES);
    for (int inVain = 0; inVain < SUBDIRECTORIES && mayShrink(usage, limits); inVain++) {
      number = (number + 1) % SUBDIRECTORIES;
      for (var piece : olderHalf(usage.list(number))) {
        if (mayShrink(usage, limits)) {
          usage.remove(piece.getKey(), piece.getValue().size());
          inVain = -1;
        }
      }
    }
    if (usage.of(Unit.INODES) == before) {
      return Shortage.NONE;
    }
    usage.store();
    return cause;
  }

  private static boolean mayShrink(Usage usage, List<Limit> limits) {
    return usage.of(Unit.INODES) > 0 && exceeded(limits, usage) != Shortage.NONE;
  }

  /** Without the pieces that are being written. */
  private List<Map.Entry<String, FileStat>> olderHalf(Map<String, FileStat> pieces) {
    Instant ended = environment.timeOfDay().minus(LONGEST_WRITE);
    return pieces.entrySet().stream()
        .filter(
            one -> !PieceKey.isTemporary(one.getKey()) || one.getValue().modified().isBefore(ended))
        .sorted(Comparator.comparing(one -> one.getValue().modified()))
        .limit((pieces.size() + 1) / 2)
        .toList();
  }
}
