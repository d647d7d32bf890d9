package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.archive.Caches;
import io.regionfs.archive.FileNames;
import io.regionfs.archive.LostStores;
import io.regionfs.archive.MountAttributes;
import io.regionfs.archive.OwnDirectories;
import io.regionfs.model.Errno;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * Lists a tree for staging. It examines a directory's entries in the order of its listing, as
 * Lustre's stat-ahead needs. Names are as in {@link TreeCopy}. For one listing.
 */
final class TreeListing {
  /** What a call gets whose name another job has just removed or replaced. */
  private static final Set<Integer> VANISHED =
      Set.of(Errno.ENOENT.code(), Errno.ENOTDIR.code(), Errno.ELOOP.code(), Errno.ESTALE.code());

  private final AgentCall.Source source;
  private final AtomicLong progress;
  private final Map<String, AgentCall.Item> files = new LinkedHashMap<>();
  private final List<String> directories = new ArrayList<>();
  private final List<String> remarks = new ArrayList<>();
  private final List<String> failures = new ArrayList<>();
  private final List<String> vanished = new ArrayList<>();
  private final Queue<Link> symlinks = new ArrayDeque<>();
  private final Set<String> inWritableCaches = new HashSet<>();
  private final ClosingFiles closing = new ClosingFiles();
  private final Map<String, LostStores.Loss> withLostStores = new LinkedHashMap<>();
  private final NewestNames newest = new NewestNames();
  private int top = -1;
  private boolean expectsLostStores;
  private boolean isInCache;

  /**
   * @param root the name of the listed directory that has it
   */
  private record Link(String name, String root) {}

  TreeListing(AgentCall.Source source, AtomicLong progress) {
    this.source = source;
    this.progress = progress;
  }

  AgentCall.Tree list() throws IOException {
    if (!Files.isDirectory(Path.of(source.directory()))) {
      throw new CommandException("there is no directory " + source.directory());
    }
    top = FilesAt.openDirectory(NativeText.of(source.directory()));
    try {
      isInCache = Caches.isInCache(top);
      expectsLostStores = source.lastCopy() && writeBackMappings();
      walk(".");
      Map<String, String> links = source.lastCopy() ? decideLinks() : Map.of();
      if (!withLostStores.isEmpty()) {
        failures.add(0, LostStores.text(NativeText.of(source.directory()), withLostStores));
      }
      return new AgentCall.Tree(
          List.copyOf(files.values()),
          directories,
          failures,
          links,
          remarks,
          vanished,
          newest.names());
    } finally {
      LibC.INSTANCE.close(top);
    }
  }

  /** Returns whether any file may have lost stores. A failure does not keep files from the copy. */
  private boolean writeBackMappings() throws SystemCallException {
    try {
      LostStores.writeBackAll(top);
    } catch (IOException e) {
      failures.add("" + e.getMessage());
    }
    return LostStores.mayExist(top);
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
        onFailure("read", link.name, e);
      }
      progress.incrementAndGet();
    }
    remarks.addAll(links.remarks());
    return links.changes();
  }

  private void follow(String name, String real, MountLinks links) throws SystemCallException {
    files.remove(name);
    FileStat stat = FilesAt.stat(real);
    if (stat.isFile()) {
      addFile(name, name, stat, FilesAt.AT_FDCWD, real);
      for (String suffix : links.linkJournals(name, real)) {
        follow(name + suffix, real + suffix, links);
      }
    } else {
      directories.add(name);
      walk(name);
    }
  }

  /**
   * @param root a directory, or a link to one
   */
  private void walk(String root) {
    Deque<String> left = new ArrayDeque<>(List.of(root));
    while (!left.isEmpty()) {
      String name = left.pop();
      int known = directories.size();
      try {
        int flags = LibC.O_RDONLY | LibC.O_DIRECTORY | (name.equals(root) ? 0 : FilesAt.O_NOFOLLOW);
        int directory = FilesAt.open(top, name, flags, 0);
        try {
          addEntries(directory, name, root);
        } finally {
          LibC.INSTANCE.close(directory);
        }
      } catch (SystemCallException e) {
        onFailure("list", name, e);
      }
      directories.subList(known, directories.size()).forEach(left::push);
    }
  }

  private void addEntries(int directory, String name, String root) throws SystemCallException {
    for (FilesAt.Entry entry : entries(directory, name, root)) {
      String child = name + "/" + entry.name();
      try {
        add(directory, entry.name(), child, root);
      } catch (SystemCallException e) {
        onFailure("read", child, e);
      }
      progress.incrementAndGet();
    }
  }

  private List<FilesAt.Entry> entries(int directory, String name, String root)
      throws SystemCallException {
    if (!source.lastCopy() || (isInCache && root.equals("."))) {
      return Caches.listAll(directory).entries();
    }
    Caches.Listing listing = Caches.list(directory);
    if (listing.onlyNew()) {
      inWritableCaches.add(name);
      if (!inWritableCaches.contains(FileNames.parent(name))) {
        remarks.add(shown(name) + " " + Caches.ONLY_NEW_FILES);
      }
    }
    return listing.entries();
  }

  /** Other jobs may change a directory while it is staged in. */
  private void onFailure(String verb, String name, SystemCallException failure) {
    if (!source.lastCopy() && !name.equals(".") && VANISHED.contains(failure.errno())) {
      vanished.add(name);
    } else {
      failures.add(
          "cannot %s %s: %s"
              .formatted(verb, shown(name), MountAttributes.reason(top, name, failure)));
    }
  }

  private void add(int directory, String entry, String name, String root)
      throws SystemCallException {
    FileStat stat = FilesAt.stat(directory, entry);
    if (!source.lastCopy()) {
      newest.add(name, stat.modified());
    }
    String key = stat.links() == 1 ? name : stat.filesystem() + ":" + stat.inode();
    switch (stat.type()) {
      case FileStat.DIRECTORY -> addDirectory(directory, entry, name);
      case FileStat.SOCKET -> {} // a socket means nothing without its process
      case FileStat.FILE -> addFile(key, name, stat, directory, entry);
      case FileStat.SYMLINK -> {
        symlinks.add(new Link(name, root));
        // Each name of a link may lead elsewhere.
        put(source.lastCopy() ? name : key, name, 0, false, stamp(stat));
      }
      default -> put(key, name, 0, false, stamp(stat));
    }
  }

  private void addDirectory(int parent, String entry, String name) throws SystemCallException {
    if (source.lastCopy() && Caches.isReadOnlyCache(parent, entry)) {
      remarks.add(shown(name) + " " + Caches.LEFT_OUT);
    } else if (!source.lastCopy() || !OwnDirectories.isOne(parent, entry)) {
      directories.add(name);
    }
  }

  /**
   * @param path of the file itself, from the directory
   */
  private void addFile(String key, String name, FileStat stat, int directory, String path)
      throws SystemCallException {
    boolean lacksBlocks = stat.allocatedBytes() == 0;
    if (source.lastCopy() && (stat.size() == 0 || lacksBlocks)) {
      readFirstByte(name);
    }
    // The version also shows writers that no host's list of processes has, and stores of mappings.
    String version = source.lastCopy() ? closing.awaitVersion(directory, path) : null;
    if ("".equals(version)) {
      failures.add(
          shown(name) + " is still open for writing, or its host is lost: its copy may lack bytes");
    }
    LostStores.Loss loss = expectsLostStores ? lossOf(name) : null;
    if (loss != null) {
      withLostStores.put(name.substring(1), loss);
      return; // the target may have a whole one
    }
    boolean dense = stat.size() > 0 && lacksBlocks && !isOneHole(name);
    put(key, name, stat.size(), dense, stamp(stat) + (version == null ? "" : ":" + version));
  }

  private static String stamp(FileStat stat) {
    return stat.inode() + ":" + FileVersions.modified(stat) + ":" + stat.mode();
  }

  /**
   * @param key the same for all names of a file
   */
  private void put(String key, String name, long bytes, boolean dense, String stamp) {
    files
        .computeIfAbsent(key, any -> new AgentCall.Item(bytes, dense, new ArrayList<>(1), stamp))
        .names()
        .add(name);
  }

  private String shown(String name) {
    return source.directory() + NativeText.shown(name.substring(1));
  }

  /** The name may lead through a link, so the mark is read from the open file. */
  private LostStores.@Nullable Loss lossOf(String name) throws SystemCallException {
    int file = FilesAt.open(top, name, LibC.O_RDONLY | LibC.O_NONBLOCK, 0);
    try {
      return LostStores.of(file);
    } finally {
      LibC.INSTANCE.close(file);
    }
  }

  /** A file that was lost while it was written looks empty, and tar does not read empty files. */
  private void readFirstByte(String name) throws SystemCallException {
    int file = FilesAt.open(top, name, LibC.O_RDONLY | LibC.O_NONBLOCK, 0);
    long buffer = Memory.allocate(1);
    try {
      if (LibC.INSTANCE.pread(file, buffer, 1, 0) < 0) {
        throw FilesAt.failure();
      }
    } finally {
      Memory.free(buffer);
      LibC.INSTANCE.close(file);
    }
  }

  /** Some filesystems count no blocks for a file that is small, remote or on tape. */
  private boolean isOneHole(String name) {
    try {
      int file = FilesAt.open(top, name, LibC.O_RDONLY | LibC.O_NONBLOCK, 0);
      boolean hole =
          LibC.INSTANCE.lseek(file, 0, LibC.SEEK_DATA) < 0 && LibC.errno() == Errno.ENXIO.code();
      LibC.INSTANCE.close(file);
      return hole;
    } catch (SystemCallException e) {
      return false; // copying it fails, too, and says why
    }
  }
}
