package io.regionfs.caching.origin;

import static java.util.function.Predicate.not;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileIdentity;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.caching.origin.CacheTree.Present;
import io.regionfs.caching.origin.NameChanges.Batch;
import io.regionfs.caching.origin.OriginTree.Found;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.proto.CacheImport;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes the tree of a cache equal to its origin. What cannot be examined stays as it is.
 *
 * <p>An origin answers slowly, so many directories are imported at once. The thread that has listed
 * a directory examines its names from the first on, for which the origin may fetch ahead ({@link
 * OriginTree.Listing}). If that would take long, idle threads examine them from the last on.
 */
final class TreeImport {
  private static final Logger LOG = LoggerFactory.getLogger(TreeImport.class);

  /** A thread asks for help if the rest of its directory would take longer. */
  private static final Duration ALONE = Duration.ofSeconds(1);

  private final Environment environment;
  private final CacheTree tree;
  private final CacheRecord cache;
  private final OriginTree origin;
  private final Executor threads;
  private final AtomicInteger steps = new AtomicInteger();
  private final CompletableFuture<Void> walked = new CompletableFuture<>();
  private final CompletableFuture<Void> finished = walked.thenRun(this::finish);
  private final ImportProgress progress = new ImportProgress();
  private final DirectoryRights directories;
  private final OriginScan scan;
  private final NameChanges changes;

  /** The service has refused a change, so further ones are not tried. */
  private volatile boolean stopped;

  TreeImport(
      Environment environment,
      CacheTree tree,
      CacheRecord cache,
      OriginTree origin,
      Executor threads) {
    this.environment = environment;
    this.tree = tree;
    this.cache = cache;
    this.origin = origin;
    this.threads = threads;
    this.directories = new DirectoryRights(tree, cache, origin);
    this.scan = new OriginScan(cache, origin, progress);
    boolean writable = cache.getOptions().getWritable();
    Instant newAfter = environment.timeOfDay().minus(OriginFileVersion.CLOCK_SKEW);
    this.changes = new NameChanges(tree, origin, directories, progress, writable, newAfter);
  }

  @FunctionalInterface
  private interface Step {
    void run() throws IOException;
  }

  /**
   * @param earlier has to finish first, or it could add what this import has removed
   */
  @SuppressWarnings("FutureReturnValueIgnored") // a step notes its own failure
  void start(@Nullable TreeImport earlier) {
    if (earlier == null) {
      later("", this::importTop);
    } else {
      earlier.finished.whenComplete((done, failure) -> later("", this::importTop));
    }
  }

  CacheImport state() {
    return progress.state();
  }

  /** Whether it has yet to finish, and does what an import with this record would. */
  boolean isRunningAs(CacheRecord other) {
    return !state().getFinished() && cache.getOptions().equals(other.getOptions());
  }

  private void importTop() throws IOException {
    origin.load(progress, tree::checkRoom);
    Attributes present = tree.lookup("");
    Found top = directories.narrowed("", scan.noted("", directories.examine("")), present);
    if (changes.differs(present, top)) {
      directories.follow(tree.top(), top);
    }
    importDirectory(tree.top(), "");
  }

  private void later(String path, Step step) {
    steps.incrementAndGet();
    threads.execute(() -> {
      try {
        attempt(path, step);
      } finally {
        if (steps.decrementAndGet() == 0) {
          walked.complete(null);
        }
      }
    });
  }

  private void attempt(String path, Step step) {
    try {
      if (!stopped) {
        step.run();
      }
    } catch (IOException e) {
      failed(path, String.valueOf(e.getMessage()));
    } catch (RuntimeException e) {
      if (!isRemovedByProgram(path)) {
        stop(path, e);
      }
    }
  }

  private boolean isRemovedByProgram(String directory) {
    try {
      return changes.writable() && !directory.isEmpty() && !tree.showsDirectory(directory);
    } catch (FsException e) {
      return false; // the import reports the failure that has led here
    }
  }

  private void importDirectory(InodeId directory, String path) throws IOException {
    OriginTree.Listing listing;
    try {
      listing = origin.list(path);
    } catch (IOException e) {
      if (path.isEmpty() || !OriginDirectory.is(e, Errno.EACCES)) {
        throw e;
      }
      changes.close(directory, scan.noted(path, directories.closed(path)));
      return;
    }
    try (listing) {
      Map<String, Present> present = tree.list(directory);
      Set<String> listed = new LinkedHashSet<>(listing.names());
      Map<String, Long> hidden = changes.writable() ? tree.hiddenNames(directory) : Map.of();
      List<String> covered = listed.stream().filter(hidden::containsKey).toList();
      listed.removeAll(hidden.keySet());
      Deque<Step> left = new ConcurrentLinkedDeque<>();
      for (List<String> names : batches(List.copyOf(listed))) {
        left.add(() -> importNames(directory, path, names, present));
      }
      for (List<String> names : batches(covered)) {
        left.add(() -> scan.reportHiddenChanges(path, names, hidden, present));
      }
      List<String> gone = present.keySet().stream().filter(not(listed::contains)).toList();
      for (List<String> names : batches(gone)) { // first, for the room that they free in a quota
        commit(new Batch(directory, path, names, Map.of(), present, false));
      }
      workThrough(path, left);
    }
  }

  private static List<List<String>> batches(List<String> names) {
    List<List<String>> batches = new ArrayList<>();
    for (int first = 0; first < names.size(); first += CacheTree.BATCH) {
      batches.add(names.subList(first, Math.min(names.size(), first + CacheTree.BATCH)));
    }
    return batches;
  }

  private void workThrough(String path, Deque<Step> left) {
    int all = left.size();
    long start = environment.nanos();
    boolean helped = false;
    int done = 0;
    for (Step next; (next = left.pollFirst()) != null; ) {
      attempt(path, next);
      long each = (environment.nanos() - start) / ++done;
      if (!helped && each * (all - done) > ALONE.toNanos()) {
        helped = true;
        for (int i = done + 1; i < all; i++) {
          later(path, () -> Objects.requireNonNullElse(left.pollLast(), () -> {}).run());
        }
      }
    }
  }

  private void importNames(
      InodeId directory, String path, List<String> names, Map<String, Present> present)
      throws IOException {
    OriginScan.Result found = scan.examine(path, names, present::containsKey);
    List<String> examined = names.stream().filter(not(found.refused()::contains)).toList();
    commit(new Batch(directory, path, examined, found.shown(), present, false));
  }

  private void commit(Batch batch) throws IOException {
    changes
        .commit(batch)
        .forEach((name, inode) -> {
          String child = OriginDirectory.join(batch.path(), name);
          later(child, () -> importDirectory(inode, child));
        });
  }

  /**
   * Replaces one file by the version that the origin has now, or else removes its name. The new
   * version may have the old attributes: see {@link Samples}.
   */
  void takeOver(InodeId file, String path) throws IOException {
    String parent = OriginDirectory.parentOf(path);
    String name = OriginDirectory.nameOf(path);
    Attributes old = tree.lookup(path);
    if (!old.inode().equals(file)) {
      return;
    }
    origin.load(path);
    Map<String, Found> found = new HashMap<>();
    try {
      OriginScan.Result now = scan.examine(parent, List.of(name), any -> true);
      if (!now.refused().isEmpty()) {
        return;
      }
      found.putAll(now.shown());
    } catch (IOException e) {
      if (!OriginDirectory.isGone(e)) {
        throw e;
      }
    }
    found.values().removeIf(one -> one.stat().isDirectory()); // only a whole import fills it
    InodeId directory = tree.lookup(parent).inode();
    commit(
        new Batch(
            directory,
            parent,
            List.of(name),
            found,
            Map.of(name, new Present(old, FileIdentity.NONE)),
            true));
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
      tree.update(next.setRefreshed(ProtoConversions.time(environment.timeOfDay())).build());
    } else if (!cache.hasRefreshed()) {
      tree.update(next.build());
    }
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
