package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.LostStores;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.copy.archive.NameFinder;
import io.regionfs.copy.archive.SavedFile;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Plans a stage-in or a stage-out from a walk of its source. It examines a directory's entries in
 * the order of its listing, as Lustre's stat-ahead needs, unless that is slow. Names are as in
 * {@link StagingMessages}. For one listing.
 */
public final class TreeListing implements NameFinder.Listener {
  /** What a call gets whose name another job has just removed or replaced. */
  private static final Set<Integer> VANISHED =
      Set.of(Errno.ENOENT.code(), Errno.ENOTDIR.code(), Errno.ELOOP.code(), Errno.ESTALE.code());

  private static final int PROBES = 8;
  private static final long SLOW_STAT_NANOS = 500_000;

  private final Workers workers = new Workers();
  private final StagingMessages.Source source;
  private final LongConsumer progress;
  private final Map<String, StagingMessages.Item> files = new LinkedHashMap<>();
  private final List<String> directories = new ArrayList<>();
  private final List<String> remarks = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();
  private final List<String> vanished = new ArrayList<>();
  private final Queue<Link> symlinks = new ArrayDeque<>();
  private final ClosingFiles closing = new ClosingFiles();
  private final Map<String, LostStores.Loss> withLostStores = new LinkedHashMap<>();
  private int top = -1;
  private boolean expectsLostStores;

  /** The directory that is being walked, or the link to it. */
  private String root = ".";

  /**
   * @param root the name of the listed directory that has it
   */
  private record Link(String name, String root) {}

  public TreeListing(StagingMessages.Source source, LongConsumer progress) {
    this.source = source;
    this.progress = progress;
  }

  public StagingMessages.Tree list() throws IOException {
    if (!Files.isDirectory(Path.of(source.directory()))) {
      throw new IOException("there is no directory " + source.directory());
    }
    top = AtSyscalls.openDirectory(RawNames.of(source.directory()));
    try (workers) {
      expectsLostStores = source.lastCopy() && writeBackMappings();
      walk(".", source.lastCopy() ? NameFinder.Scope.ofTop(top) : NameFinder.Scope.EVERYTHING);
      Map<String, String> links = source.lastCopy() ? decideLinks() : Map.of();
      if (!withLostStores.isEmpty()) {
        failures.add(0, LostStores.text(RawNames.of(source.directory()), withLostStores));
      }
      return new StagingMessages.Tree(
          List.copyOf(files.values()), directories, failures, links, remarks, vanished);
    } finally {
      LibC.INSTANCE.close(top);
    }
  }

  /** Returns whether any file may have lost stores. A failure does not keep files from the copy. */
  private boolean writeBackMappings() {
    try {
      LostStores.writeBackAll(top);
      return LostStores.mayExist(top);
    } catch (IOException e) {
      failures.add("" + e.getMessage());
      return true;
    }
  }

  private Map<String, String> decideLinks() throws SystemCallException {
    MountLinks links = new MountLinks(source);
    for (Link link = symlinks.poll(); link != null; link = symlinks.poll()) {
      Optional<String> real = links.decide(link.name, link.root);
      try {
        if (real.isPresent()) {
          follow(link.name, real.get(), links);
        }
      } catch (SystemCallException e) {
        onFailure(link.name, e);
      }
      progress.accept(1);
    }
    remarks.addAll(links.remarks());
    return links.changes();
  }

  private void follow(String name, String real, MountLinks links) throws SystemCallException {
    files.remove(name);
    FileStat stat = AtSyscalls.stat(real);
    if (stat.isFile()) {
      addFile(name, name, stat, AtSyscalls.AT_FDCWD, real);
      for (String suffix : links.linkJournals(name, real)) {
        follow(name + suffix, real + suffix, links);
      }
    } else {
      directories.add(name);
      walk(name, NameFinder.Scope.OWN_FILES);
    }
  }

  private void walk(String directory, NameFinder.Scope scope) {
    root = directory;
    new NameFinder(top, Exclusions.NONE, scope, this).findBelow(directory, directories::add);
  }

  /** Takes the files, and leaves the directories to the walk. */
  @Override
  public List<AtSyscalls.Entry> onListed(
      int descriptor, String name, List<AtSyscalls.Entry> entries) {
    List<AtSyscalls.Entry> subdirectories = new ArrayList<>();
    Map<String, FileStat> examined = examine(descriptor, entries);
    for (AtSyscalls.Entry entry : entries) {
      String child = name + "/" + entry.name();
      try {
        FileStat stat = examined.remove(entry.name());
        stat = stat != null ? stat : AtSyscalls.stat(descriptor, entry.name());
        if (stat.isDirectory()) {
          subdirectories.add(new AtSyscalls.Entry(entry.name(), FileStat.DIRECTORY));
        } else {
          add(descriptor, entry.name(), child, stat);
        }
      } catch (SystemCallException e) {
        onFailure(child, e);
      }
      progress.accept(1);
    }
    return subdirectories;
  }

  /**
   * The attributes of some entries of a stage-in's source. If the first ones come slowly, the
   * server is far and nothing reads ahead, so the others are asked for in parallel.
   */
  private Map<String, FileStat> examine(int directory, List<AtSyscalls.Entry> entries) {
    Map<String, FileStat> found = new ConcurrentHashMap<>();
    if (source.lastCopy() || entries.size() <= PROBES) {
      return found;
    }
    Workers.Task<AtSyscalls.Entry> ask =
        entry -> {
          found.put(entry.name(), AtSyscalls.stat(directory, entry.name()));
          progress.accept(1);
        };
    try {
      long start = System.nanoTime();
      for (AtSyscalls.Entry entry : entries.subList(0, PROBES)) {
        ask.run(entry);
      }
      if (System.nanoTime() - start > PROBES * SLOW_STAT_NANOS) {
        workers.forEach(entries.subList(PROBES, entries.size()), ask);
      }
      return found;
    } catch (IOException e) {
      return found; // the others are asked for in their turn, which tells of failures
    }
  }

  @Override
  public void onUnlisted(String directory, SystemCallException failure) {
    if (!directory.equals(".")) {
      directories.removeLast();
    }
    onFailure(directory, failure);
  }

  @Override
  public void onCache(String directory, String remark) {
    remarks.add(shown(directory) + " " + remark);
  }

  /** Other jobs may change a directory while it is staged in. */
  private void onFailure(String name, SystemCallException failure) {
    if (!source.lastCopy() && !name.equals(".") && VANISHED.contains(failure.errno())) {
      vanished.add(name);
    } else {
      failures.add(
          "cannot read %s: %s".formatted(shown(name), MountAttributes.reason(top, name, failure)));
    }
  }

  private void add(int directory, String entry, String name, FileStat stat)
      throws SystemCallException {
    String key = stat.links() == 1 ? name : stat.filesystem() + ":" + stat.inode();
    switch (stat.type()) {
      case FileStat.SOCKET -> {} // a socket means nothing without its process
      case FileStat.FILE -> addFile(key, name, stat, directory, entry);
      case FileStat.SYMLINK -> {
        symlinks.add(new Link(name, root));
        // Each name of a link may lead elsewhere.
        put(source.lastCopy() ? name : key, name, 0, stamp(stat));
      }
      default -> put(key, name, 0, stamp(stat));
    }
  }

  /**
   * @param path of the file itself, from the directory
   */
  private void addFile(String key, String name, FileStat stat, int directory, String path)
      throws SystemCallException {
    if (source.lastCopy() && (stat.size() == 0 || stat.allocatedBytes() == 0)) {
      try (SavedFile file = SavedFile.openPortable(directory, path, _ -> {})) {
        file.requireReadable();
      }
    }
    // The version also shows writers that no host's list of processes has, and stores of mappings.
    String version = source.lastCopy() ? closing.awaitVersion(directory, path) : null;
    if ("".equals(version)) {
      failures.add(
          shown(name) + " is still open for writing, or its host is lost: its copy may lack bytes");
    }
    LostStores.Loss loss = expectsLostStores ? lossOf(directory, path) : null;
    if (loss != null) {
      withLostStores.put(name.substring(1), loss);
      return; // the target may have a whole one
    }
    put(key, name, stat.size(), stamp(stat) + (version == null ? "" : ":" + version));
  }

  private static String stamp(FileStat stat) {
    return stat.inode() + ":" + stat.modifiedNanos() + ":" + stat.mode();
  }

  /**
   * @param key the same for all names of a file
   */
  private void put(String key, String name, long bytes, String stamp) {
    files
        .computeIfAbsent(key, any -> new StagingMessages.Item(bytes, new ArrayList<>(1), stamp))
        .names()
        .add(name);
  }

  private String shown(String name) {
    return CopyNotes.shown(source.directory(), name);
  }

  private static LostStores.@Nullable Loss lossOf(int directory, String path)
      throws SystemCallException {
    int file = AtSyscalls.open(directory, path, LibC.O_RDONLY | LibC.O_NONBLOCK, 0);
    try {
      return LostStores.of(file);
    } finally {
      LibC.INSTANCE.close(file);
    }
  }
}
