package io.regionfs.copy.persist;

import io.regionfs.copy.archive.DataExtent;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.Reservation;
import io.regionfs.copy.archive.TreeLoader;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;

/**
 * Loads the bulk of a generation on the hosts where it was, several files at once and through their
 * copiers. These files have temporary names until the {@link TreeLoader} comes to them, and it
 * loads those that have failed here. For one thread.
 */
final class SpreadLoad {
  private static final long LARGE_BYTES = 1 << 20;

  /**
   * A placed file costs two renames. So small files are placed only if they have so much of all
   * bytes.
   */
  private static final int SMALL_FILES_ONE_IN = 50;

  private final int root;
  private final StoredBytes stored;
  private final Progress progress;
  private final Map<String, String> homes = new HashMap<>();
  private final List<Manifest.Entry> files = new ArrayList<>();

  private record Reserved(Manifest.Entry entry, Reservation empty) {}

  SpreadLoad(int root, Manifest manifest, StoredBytes stored, Progress progress)
      throws IOException {
    this.root = root;
    this.stored = stored;
    this.progress = progress;
    List<MountAttributes.Host> hosts = MountAttributes.hosts(root);
    String here = MountAttributes.here(hosts);
    Map<String, String> successors = HostOrder.successors(manifest.header().hosts(), hosts);
    long smallBytes =
        manifest.files().stream()
            .mapToLong(entry -> entry.file().size())
            .filter(size -> size < LARGE_BYTES)
            .sum();
    for (Manifest.Entry entry : manifest.files()) {
      String home = successors.get(entry.home());
      if (entry.file().size() >= LARGE_BYTES
          || (home != null
              && !home.equals(here)
              && smallBytes > manifest.bytes() / SMALL_FILES_ONE_IN)) {
        files.add(entry);
        homes.put(entry.name(), Objects.requireNonNullElse(home, ""));
      }
    }
    files.sort(Comparator.comparing(Manifest.Entry::home));
  }

  /** By the names of files. */
  Map<String, String> homes() {
    return homes;
  }

  /** The directories must exist. */
  void run(TreeLoader loader, Copiers copiers, Workers workers) throws IOException {
    List<Reserved> own = new ArrayList<>();
    List<Reserved> ordered = new ArrayList<>();
    reserve(loader, files)
        .forEach((host, share) ->
            (copiers.order(host, () -> orderOf(share)) ? ordered : own).addAll(share));
    fill(own, loader, workers);
    Set<String> done = copiers.await().keySet();
    List<Manifest.Entry> left = new ArrayList<>();
    for (Reserved file : ordered) {
      if (done.contains(file.entry.name())) {
        progress.bytes(DataExtent.lengthOf(file.entry.file().segments()));
      } else {
        loader.cancel(file.empty);
        left.add(file.entry);
      }
    }
    fill(reserve(loader, left).values().stream().flatMap(List::stream).toList(), loader, workers);
  }

  /**
   * By the home that each has got. Files that replace others wait for their turn, unless there is
   * plenty of room for both.
   */
  private Map<String, List<Reserved>> reserve(TreeLoader loader, List<Manifest.Entry> entries)
      throws IOException {
    boolean hasRoom =
        MountAttributes.freeBytes(root) / 2
            > entries.stream().mapToLong(entry -> entry.file().size()).sum();
    Map<String, List<Reserved>> byHome = new HashMap<>();
    for (Manifest.Entry entry : entries) {
      Optional<Reservation> empty =
          hasRoom || !loader.isPresent(entry.name())
              ? loader.reserve(entry.file())
              : Optional.empty();
      if (empty.isPresent()) {
        String home = MountAttributes.home(root, empty.get().path());
        byHome
            .computeIfAbsent(home, any -> new ArrayList<>())
            .add(new Reserved(entry, empty.get()));
      }
    }
    return byHome;
  }

  private static Mailbox.Order orderOf(List<Reserved> share) {
    Map<String, Long> inodes = new HashMap<>();
    share.forEach(file -> inodes.put(file.entry.name(), file.empty.inode()));
    return Mailbox.Order.of("", share.stream().map(Reserved::entry).toList(), inodes);
  }

  private void fill(List<Reserved> reserved, TreeLoader loader, Workers workers)
      throws IOException {
    Queue<Reservation> failed = new ConcurrentLinkedQueue<>();
    workers.forEach(
        reserved,
        file -> {
          Progress own = progress.part();
          try {
            file.empty.fill(root, stored.contentsOf(file.entry), own);
          } catch (IOException e) {
            progress.bytes(-own.bytes());
            if (BucketTarget.isOutage(e) || e instanceof InterruptedIOException) {
              throw e;
            }
            failed.add(file.empty);
          }
        });
    failed.forEach(loader::cancel);
  }
}
