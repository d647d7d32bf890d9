package io.regionfs.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.meta.Messages;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FileType;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.origin.OriginDirectory.Found;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.MountTable;
import io.regionfs.posix.NativeText;
import io.regionfs.proto.CacheEntry;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheRecord;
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
  private static final int MOST_REMARKS = 10;

  /** PATH_MAX, without the NUL. */
  private static final int MOST_PATH_BYTES = 4095;

  /** A second change within this time may get the same change time. */
  private static final Duration CLOCK_TICK = Duration.ofMillis(20);

  /** The same for a filesystem that keeps whole seconds. */
  private static final Duration COARSE_TICK = Duration.ofSeconds(1);

  private final CacheTree tree;
  private final CacheRecord cache;
  private final OriginDirectory origin;
  private final Executor threads;
  private final AtomicInteger steps = new AtomicInteger();
  private final CompletableFuture<Void> walked = new CompletableFuture<>();

  /** These are not even examined: a request to RegionFS may wait for this node. */
  private final Set<String> barred =
      MountTable.now().mounts().stream()
          .filter(OriginIdentity::isBarred)
          .map(mount -> NativeText.of(mount.mountPoint().toString()))
          .collect(Collectors.toSet());

  @GuardedBy("this")
  private final CacheImport.Builder state = CacheImport.newBuilder();

  /** The service has refused a change, so further ones are not tried. */
  private volatile boolean stopped;

  TreeImport(CacheTree tree, CacheRecord cache, Executor threads) {
    this.tree = tree;
    this.cache = cache;
    this.origin = new OriginDirectory(cache);
    this.threads = threads;
  }

  @FunctionalInterface
  private interface Step {
    void run() throws IOException, InterruptedException;
  }

  synchronized CacheImport state() {
    return state.build();
  }

  @SuppressWarnings("FutureReturnValueIgnored") // finish() notes its own failure
  void start() {
    walked.thenRun(this::finish);
    later(
        "",
        () -> {
          Found top = origin.top();
          if (differs(tree.lookup(""), top)) {
            var unused =
                tree.change(tree.top(), List.of(entry("", top, FileType.DIRECTORY).build()));
          }
          importDirectory(tree.top(), "");
        });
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
          batch.stream().filter(listed::contains).filter(name -> admits(path, name)).toList();
      later(
          path, () -> importNames(directory, path, batch, find(path, examined, present), present));
    }
  }

  private boolean admits(String directory, String name) {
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
      Instant began = Instant.now();
      Map<String, Found> found = origin.find(path, names, present::containsKey);
      Duration pause =
          found.values().stream()
              .map(one -> pauseAfter(one.stat(), began))
              .reduce(Duration.ZERO, (one, other) -> one.compareTo(other) > 0 ? one : other);
      if (pause.isZero()) {
        return found;
      }
      Thread.sleep(pause.toMillis());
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

  private void importNames(
      InodeId directory,
      String path,
      List<String> names,
      Map<String, Found> found,
      Map<String, Attributes> present) {
    List<CacheEntry> changes = new ArrayList<>();
    Map<String, InodeId> below = new HashMap<>();
    for (String name : names) {
      Attributes old = present.get(name);
      Found now = found.get(name);
      CacheEntry.Builder wanted = now == null ? null : wanted(path, name, now);
      boolean wasDirectory = old != null && old.type() == FileType.DIRECTORY;
      if (old != null && wasDirectory && now != null && now.stat().isDirectory()) {
        below.put(name, old.inode());
      } else if (old != null && wasDirectory) {
        var unused = tree.empty(old.inode(), this::removed);
      }
      if (wanted != null && now != null && (old == null || differs(old, now))) {
        changes.add(wanted.setReplaces(old == null ? 0 : old.inode().value()).build());
      } else if (wanted == null && old != null) {
        changes.add(CacheTree.removal(name, old.inode()));
      }
    }
    below.putAll(tree.change(directory, changes));
    committed(changes);
    below.forEach(
        (name, inode) -> {
          String child = OriginDirectory.join(path, name);
          later(child, () -> importDirectory(inode, child));
        });
  }

  /** Null if the cache does not show it. */
  private CacheEntry.@Nullable Builder wanted(String directory, String name, Found found) {
    FileStat stat = found.stat();
    if (stat.isFile()) {
      counted(stat.size());
      return entry(name, found, FileType.FILE).setSize(stat.size());
    }
    if (stat.isDirectory()) {
      return entry(name, found, FileType.DIRECTORY);
    }
    String path = OriginDirectory.join(directory, name);
    if (stat.type() != FileStat.SYMLINK) {
      leftOut(path, "it is a device, FIFO or socket");
      return null;
    }
    String target = LinkTargets.within(origin.absolute(""), directory, found.target());
    if (target == null || target.length() > MOST_PATH_BYTES) {
      leftOut(path, "the link may lead out of the origin");
      return null;
    }
    return entry(name, found, FileType.SYMLINK).setTarget(CacheTree.bytes(target));
  }

  /** As with cp(1), only root can give files to other users. */
  private CacheEntry.Builder entry(String name, Found found, FileType type) {
    FileStat stat = found.stat();
    int reader = cache.getReader().getUid();
    return CacheEntry.newBuilder()
        .setName(CacheTree.bytes(name))
        .setType(Messages.type(type))
        .setMode(found.mode())
        .setUid(reader == 0 ? stat.uid() : reader)
        .setGid(stat.gid())
        .setMtime(Messages.time(stat.modified()))
        .setCtime(Messages.time(stat.changed()));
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
    return !same || cached.mode() != found.mode() || cached.gid() != stat.gid();
  }

  /** Replaces one file by the version that the origin has now, or else removes its name. */
  void takeOver(InodeId file, String path) throws IOException, InterruptedException {
    String parent = OriginDirectory.parentOf(path);
    String name = OriginDirectory.nameOf(path);
    Attributes old = tree.lookup(path);
    if (!old.inode().equals(file)) {
      return;
    }
    Map<String, Found> found = new HashMap<>();
    try {
      found.putAll(find(parent, List.of(name), Map.of(name, old)));
    } catch (IOException e) {
      if (!OriginDirectory.isGone(e)) {
        throw e;
      }
    }
    found.values().removeIf(one -> one.stat().isDirectory()); // only a whole import fills it
    importNames(tree.lookup(parent).inode(), parent, List.of(name), found, Map.of(name, old));
  }

  private void finish() {
    CacheImport all = state();
    try {
      if (all.getFailed() == 0) {
        tree.update(
            cache.toBuilder()
                .setRefreshed(Messages.time(Instant.now()))
                .setFiles(all.getFiles())
                .setBytes(all.getBytes())
                .build());
      }
    } catch (RuntimeException e) {
      stop("", e);
    }
    synchronized (this) {
      state.setFinished(true);
    }
  }

  private synchronized void counted(long bytes) {
    state.setFiles(state.getFiles() + 1).setBytes(state.getBytes() + bytes);
  }

  private synchronized boolean removed(int names) {
    state.setRemoved(state.getRemoved() + names);
    return true;
  }

  private synchronized void committed(List<CacheEntry> changes) {
    for (CacheEntry change : changes) {
      if (change.getTypeValue() == 0) {
        state.setRemoved(state.getRemoved() + 1);
      } else if (change.getReplaces() == 0) {
        state.setAdded(state.getAdded() + 1);
      } else if (Messages.type(change.getType()) != FileType.DIRECTORY) {
        state.setReplaced(state.getReplaced() + 1);
      }
    }
  }

  private synchronized void leftOut(String path, String why) {
    state.setLeftOut(state.getLeftOut() + 1);
    if (state.getLeftOut() <= MOST_REMARKS) {
      state.addRemarks(origin.shown(path) + " is left out: " + why);
    }
  }

  private synchronized void failed(String path, String why) {
    state.setFailed(state.getFailed() + 1);
    if (state.getFailed() <= MOST_REMARKS) {
      state.addRemarks(origin.shown(path) + ": " + why);
    }
  }

  private synchronized void stop(String path, Exception cause) {
    if (!stopped) {
      stopped = true;
      LOG.warn("The import of {} has stopped", cache.getOrigin(), cause);
      failed(path, cause instanceof FsException refusal ? refusal.detail() : cause.toString());
    }
  }
}
