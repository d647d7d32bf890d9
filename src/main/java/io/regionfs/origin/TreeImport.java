package io.regionfs.origin;

import io.regionfs.meta.Messages;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.origin.OriginTree.Found;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.MountTable;
import io.regionfs.posix.NativeText;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheRecord;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the tree of a cache equal to its origin. Many threads examine a batch of names each,
 * because an origin answers slowly. Only differences are committed. What cannot be examined stays
 * as it is.
 */
final class TreeImport {
  private static final Logger LOG = LoggerFactory.getLogger(TreeImport.class);

  /** PATH_MAX, without the NUL. */
  private static final int MOST_PATH_BYTES = 4095;

  /** A second change within this time may get the same change time. */
  private static final Duration CLOCK_TICK = Duration.ofMillis(20);

  /** The same for a filesystem that keeps whole seconds. */
  private static final Duration COARSE_TICK = Duration.ofSeconds(1);

  /** By so much the origin's clock may be behind. */
  private static final Duration CLOCK_SKEW = Duration.ofMinutes(5);

  private final Environment environment;
  private final Instant began;
  private final CacheTree tree;
  private final CacheRecord cache;
  private final OriginTree origin;
  private final Executor threads;
  private final AtomicInteger steps = new AtomicInteger();
  private final CompletableFuture<Void> walked = new CompletableFuture<>();

  /** These are not even examined: a request to RegionFS may wait for this node. */
  private final Set<String> barred =
      MountTable.now().mounts().stream()
          .filter(OriginIdentity::isBarred)
          .map(mount -> NativeText.of(mount.mountPoint().toString()))
          .collect(Collectors.toSet());

  private final ImportProgress progress = new ImportProgress();
  private final DirectoryRights directories;

  /** The service has refused a change, so further ones are not tried. */
  private volatile boolean stopped;

  TreeImport(
      Environment environment,
      CacheTree tree,
      CacheRecord cache,
      OriginTree origin,
      Executor threads) {
    this.environment = environment;
    this.began = environment.timeOfDay();
    this.tree = tree;
    this.cache = cache;
    this.origin = origin;
    this.directories = new DirectoryRights(tree, cache, origin);
    this.threads = threads;
  }

  @FunctionalInterface
  private interface Step {
    void run() throws IOException, InterruptedException;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // finish() notes its own failure
  ImportProgress start() {
    walked.thenRun(this::finish);
    later(
        "",
        () -> {
          origin.load(progress, tree::checkRoom);
          Attributes present = tree.lookup("");
          Found top = directories.narrowed("", noted("", directories.examine("")), present);
          if (differs(present, top)) {
            directories.follow(tree.top(), top);
          }
          importDirectory(tree.top(), "");
        });
    return progress;
  }

  private void later(String path, Step step) {
    steps.incrementAndGet();
    threads.execute(() -> run(path, step));
  }

  private void run(String path, Step step) {
    try {
      if (!stopped) {
        step.run();
      }
    } catch (IOException e) {
      failed(path, String.valueOf(e.getMessage()));
    } catch (InterruptedException | RuntimeException e) {
      stop(path, e);
    } finally {
      if (steps.decrementAndGet() == 0) {
        walked.complete(null);
      }
    }
  }

  private void importDirectory(InodeId directory, String path) throws IOException {
    Set<String> names = new TreeSet<>();
    try {
      names.addAll(origin.list(path));
    } catch (IOException e) {
      if (!OriginDirectory.is(e, Errno.EACCES)) {
        throw e;
      }
      leftOut(path, "its content may not be read");
    }
    Set<String> listed = Set.copyOf(names);
    Map<String, Attributes> present = tree.list(directory);
    names.addAll(present.keySet());
    List<String> all = List.copyOf(names);
    for (int first = 0; first < all.size(); first += CacheTree.BATCH) {
      List<String> batch = all.subList(first, Math.min(all.size(), first + CacheTree.BATCH));
      List<String> examined =
          batch.stream()
              .filter(listed::contains)
              .filter(name -> admitOrReport(path, name))
              .toList();
      later(
          path,
          () -> {
            Map<String, Found> found = find(path, examined, present);
            importNames(new Batch(directory, path, batch, found, present, false));
          });
    }
  }

  private boolean admitOrReport(String directory, String name) {
    String path = OriginDirectory.join(directory, name);
    if (name.length() > Name.MAX_BYTES || path.length() > MOST_PATH_BYTES) {
      leftOut(path, "its path is too long");
      return false;
    }
    if (barred.contains(origin.absolute(path))) {
      leftOut(path, "RegionFS or /proc is mounted there");
      return false;
    }
    return true;
  }

  /** Looks again at files that have just changed, when a further change would show. */
  private Map<String, Found> find(String path, List<String> names, Map<String, Attributes> present)
      throws IOException, InterruptedException {
    try {
      Instant examined = environment.timeOfDay();
      Map<String, Found> found = origin.find(path, names, present::containsKey);
      Duration pause =
          found.values().stream()
              .map(one -> pauseAfter(one.stat(), examined))
              .reduce(Duration.ZERO, (one, other) -> one.compareTo(other) > 0 ? one : other);
      if (pause.isZero() || !origin.hasChangeTimes()) {
        return found;
      }
      environment.sleep(pause);
      return origin.find(path, names, name -> true);
    } catch (IOException e) {
      if (!OriginDirectory.is(e, Errno.EACCES)) {
        throw e;
      }
      names.forEach(name -> leftOut(OriginDirectory.join(path, name), "it may not be examined"));
      return Map.of();
    }
  }

  private static Duration pauseAfter(FileStat stat, Instant examined) {
    boolean coarse = stat.changed().equals(stat.changed().truncatedTo(ChronoUnit.SECONDS));
    Duration tick = coarse ? COARSE_TICK : CLOCK_TICK;
    boolean recent = Duration.between(stat.changed(), examined).abs().compareTo(tick) < 0;
    return stat.isFile() && recent ? tick : Duration.ZERO;
  }

  /**
   * Some names of one directory.
   *
   * @param found at the origin
   * @param present in the cache
   * @param outdated whether a read has shown that the cache has an old version
   */
  private record Batch(
      InodeId directory,
      String path,
      List<String> names,
      Map<String, Found> found,
      Map<String, Attributes> present,
      boolean outdated) {}

  private void importNames(Batch batch) throws IOException {
    List<CacheEntry> changes = new ArrayList<>();
    Map<String, InodeId> below = new HashMap<>();
    for (String name : batch.names) {
      CacheEntry change = changeOf(batch, name, below);
      if (change != null) {
        changes.add(change);
      }
    }
    if (changes.stream().anyMatch(change -> mayBeNewerThanItsDirectories(batch, change))) {
      directories.narrowDownTo(batch.path);
    }
    try {
      below.putAll(tree.change(batch.directory, changes));
    } catch (FsException e) {
      if (e.errno() == Errno.EDQUOT) { // the changes before the refused one were made
        Map<String, Attributes> now = tree.list(batch.directory);
        changes.stream().filter(change -> isMade(change, now)).forEach(this::committed);
      }
      throw e;
    }
    changes.forEach(this::committed);
    below.forEach(
        (name, inode) -> {
          String child = OriginDirectory.join(batch.path, name);
          later(child, () -> importDirectory(inode, child));
        });
  }

  /**
   * Null if the name stays as it is.
   *
   * @param below gets the name if it stays a directory
   */
  private @Nullable CacheEntry changeOf(Batch batch, String name, Map<String, InodeId> below) {
    String path = OriginDirectory.join(batch.path, name);
    Attributes old = batch.present.get(name);
    Found now = batch.found.get(name);
    if (old != null && old.type() == FileType.DIRECTORY) {
      if (now != null && now.stat().isDirectory()) {
        below.put(name, old.inode());
        now = directories.narrowed(path, now, old);
      } else {
        var unused = tree.empty(old.inode(), progress::removed);
      }
    }
    CacheEntry.Builder wanted = now == null ? null : wanted(batch.path, name, noted(path, now));
    if (now == null || wanted == null) {
      return old == null ? null : CacheTree.removal(name, old.inode());
    }
    if (old == null || batch.outdated || differs(old, now)) {
      return wanted.setReplaces(old == null ? 0 : old.inode().value()).build();
    }
    if (now.stat().isFile()) {
      progress.shows(now.stat().size());
    }
    return null;
  }

  /** Whether a directory above it may have been closed since this import has examined it. */
  private boolean mayBeNewerThanItsDirectories(Batch batch, CacheEntry change) {
    return change.getTypeValue() != 0
        && origin.hasChangeTimes()
        && (batch.outdated || Messages.instant(change.getCtime()).isAfter(began.minus(CLOCK_SKEW)));
  }

  private static boolean isMade(CacheEntry change, Map<String, Attributes> names) {
    Attributes now = names.get(CacheTree.text(change.getName()));
    return (now == null ? 0 : now.inode().value()) != change.getReplaces();
  }

  private void committed(CacheEntry change) {
    progress.committed(change);
    if (change.getTypeValue() != 0 && Messages.type(change.getType()) == FileType.FILE) {
      progress.shows(change.getSize());
    }
  }

  private Found noted(String path, Found found) {
    if (found.restricted()) {
      progress.restricted(origin.shown(path));
    }
    return found;
  }

  /** Null if the cache does not show it. */
  private CacheEntry.@Nullable Builder wanted(String directory, String name, Found found) {
    FileStat stat = found.stat();
    if (stat.isFile()) {
      return found.entry(name, FileType.FILE).setSize(stat.size());
    }
    if (stat.isDirectory()) {
      return found.entry(name, FileType.DIRECTORY);
    }
    String path = OriginDirectory.join(directory, name);
    if (stat.type() != FileStat.SYMLINK) {
      leftOut(path, "it is a device, FIFO or socket");
      return null;
    }
    String target = LinkTargets.within(origin.absolute(""), directory, found.target());
    if (target == null && cache.getKeepsLinks()) {
      target = LinkTargets.asAtOrigin(origin.absolute(""), directory, found.target());
    }
    if (target == null || target.length() > MOST_PATH_BYTES) {
      leftOut(
          path, "the link may lead out of the origin ('cache add --keep-links' keeps such links)");
      return null;
    }
    return found.entry(name, FileType.SYMLINK).setTarget(CacheTree.bytes(target));
  }

  private static boolean differs(Attributes cached, Found found) {
    FileStat stat = found.stat();
    Version version = Version.of(cached);
    boolean same =
        switch (cached.type()) {
          case FILE -> version.isOf(stat);
          case DIRECTORY -> stat.isDirectory() && version.hasTimesOf(Version.of(stat));
          default -> stat.type() == FileStat.SYMLINK && version.hasTimesOf(Version.of(stat));
        };
    return !same || !Rights.of(cached).admitsSameAs(found.rights());
  }

  /**
   * Replaces one file by the version that the origin has now, or else removes its name. The new
   * version may have the old attributes: see {@link Samples}.
   */
  void takeOver(InodeId file, String path) throws IOException, InterruptedException {
    String parent = OriginDirectory.parentOf(path);
    String name = OriginDirectory.nameOf(path);
    Attributes old = tree.lookup(path);
    if (!old.inode().equals(file)) {
      return;
    }
    origin.load(path);
    Map<String, Found> found = new HashMap<>();
    try {
      found.putAll(find(parent, List.of(name), Map.of(name, old)));
    } catch (IOException e) {
      if (!OriginDirectory.isGone(e)) {
        throw e;
      }
    }
    found.values().removeIf(one -> one.stat().isDirectory()); // only a whole import fills it
    InodeId directory = tree.lookup(parent).inode();
    importNames(new Batch(directory, parent, List.of(name), found, Map.of(name, old), true));
  }

  private void finish() {
    try {
      try {
        if (progress.state().getFailed() == 0) {
          directories.widen();
        }
      } catch (IOException e) {
        failed("", String.valueOf(e.getMessage()));
      }
      record(progress.state());
    } catch (RuntimeException e) {
      stop("", e);
    }
    progress.finished();
  }

  /** An incomplete refresh has not counted the files that it has left as they were. */
  private void record(CacheImport all) {
    CacheRecord.Builder next = cache.toBuilder().setFiles(all.getFiles()).setBytes(all.getBytes());
    if (all.getFailed() == 0) {
      tree.update(next.setRefreshed(Messages.time(environment.timeOfDay())).build());
    } else if (!cache.hasRefreshed()) {
      tree.update(next.build());
    }
  }

  private void leftOut(String path, String why) {
    progress.leftOut(origin.shown(path), why);
  }

  private void failed(String path, String why) {
    progress.failed(origin.shown(path), why);
  }

  private synchronized void stop(String path, Exception cause) {
    if (!stopped) {
      stopped = true;
      LOG.warn("The import of {} has stopped", cache.getOrigin(), cause);
      failed(path, cause instanceof FsException refusal ? refusal.detail() : cause.toString());
    }
  }
}
