package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.archive.LostStores;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.posix.FileStat;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.Memory;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Lists a tree with GNU find. Names are as in {@link TreeCopy}. For one listing. */
final class TreeListing {
  private static final Pattern VANISHED =
      Pattern.compile("find: '\\./(.+)': (" + TarPipe.NO_SUCH_FILE + "|Stale file handle)");

  private final AgentCall.Source source;
  private final AtomicLong progress;
  private final List<String> pruned;
  private final Map<String, AgentCall.Item> files = new LinkedHashMap<>();
  private final List<String> directories = new ArrayList<>();
  private final List<String> caches = new ArrayList<>();
  private final List<String> writableCaches = new ArrayList<>();
  private final List<String> vanished = new ArrayList<>();
  private final Queue<Link> symlinks = new ArrayDeque<>();
  private String failure = "";
  private int top = -1;
  private boolean expectsLostStores;
  private final List<String> withLostStores = new ArrayList<>();

  /**
   * @param root the name of the listed directory that has it
   */
  private record Link(String name, String root) {}

  TreeListing(AgentCall.Source source, AtomicLong progress) {
    this(source, progress, List.of());
  }

  /**
   * @param pruned directories that are not entered
   */
  private TreeListing(AgentCall.Source source, AtomicLong progress, List<String> pruned) {
    this.pruned = pruned;
    this.source = source;
    this.progress = progress;
  }

  /** A cache is left out, so a directory in it that cannot be listed is no failure. */
  AgentCall.Tree list() throws IOException, InterruptedException {
    AgentCall.Tree tree = listOnce();
    return failure.isEmpty() || caches.isEmpty()
        ? tree
        : new TreeListing(source, progress, caches).listOnce();
  }

  private AgentCall.Tree listOnce() throws IOException, InterruptedException {
    Path directory = Path.of(source.directory());
    if (!Files.isDirectory(directory)) {
      throw new CommandException("there is no directory " + directory);
    }
    top = FilesAt.openDirectory(NativeText.of(source.directory()));
    try {
      expectsLostStores = source.lastCopy() && writeBackMappings();
      find(directory, ".");
      if (!source.lastCopy()) {
        return tree(Map.of(), List.of());
      }
      MountLinks links = new MountLinks(source, !writableCaches.isEmpty());
      for (Link link = symlinks.poll(); link != null; link = symlinks.poll()) {
        Optional<String> real = links.decide(link.name, link.root);
        if (real.isPresent()) {
          follow(link.name, real.get(), links);
        }
        progress.incrementAndGet();
      }
      return tree(links.changes(), links.remarks());
    } finally {
      LibC.INSTANCE.close(top);
    }
  }

  /** Returns whether any file may have lost stores. A failure does not keep files from the copy. */
  private boolean writeBackMappings() throws SystemCallException {
    try {
      LostStores.writeBackAll(top);
    } catch (IOException e) {
      failure = "" + e.getMessage();
    }
    return LostStores.mayExist(top);
  }

  private AgentCall.Tree tree(Map<String, String> links, List<String> remarks) {
    if (!withLostStores.isEmpty()) {
      failure = (failure.isEmpty() ? "" : failure + "; ") + LostStores.text(withLostStores);
    }
    return new AgentCall.Tree(
        List.copyOf(files.values()),
        directories,
        caches,
        writableCaches,
        failure,
        links,
        remarks,
        vanished);
  }

  private void follow(String name, String real, MountLinks links)
      throws IOException, InterruptedException {
    files.remove(name);
    FileStat stat = FilesAt.stat(real);
    if (stat.isFile()) {
      String stamp = stat.inode() + ":" + stat.modified() + ":" + stat.mode();
      addFile(name, name, stat.size(), stat.allocatedBytes() == 0, stamp);
      for (String suffix : links.linkJournals(name, real)) {
        follow(name + suffix, real + suffix, links);
      }
      return;
    }
    directories.add(name);
    // A Path cannot have every name, but that of a descriptor.
    int directory = FilesAt.openDirectory(real);
    try {
      find(Path.of("/proc/" + ProcessHandle.current().pid() + "/fd/" + directory), name);
    } finally {
      LibC.INSTANCE.close(directory);
    }
  }

  /**
   * @param root the directory's name in the tree
   */
  private void find(Path directory, String root) throws IOException, InterruptedException {
    List<String> command =
        new ArrayList<>(
            List.of("find", ".", "-mindepth", "1", "-printf", "%y %s %n %D:%i %b %T@:%m %p\\0"));
    pruned.forEach(path -> command.addAll(List.of(",", "-samefile", path, "-prune")));
    Process find = TarPipe.start(directory, command);
    Future<String> complaints = TarPipe.complaints(find, this::takeVanished);
    String skipped = "/"; // find prints the contents of a directory right after it
    try (InputStream in = new BufferedInputStream(find.getInputStream())) {
      for (String line = record(in); !line.isEmpty(); line = record(in)) {
        progress.addAndGet(line.length());
        String[] fields = line.split(" ", 7);
        String name = root + fields[6].substring(1);
        if (name.startsWith(skipped)) {
          continue;
        }
        if (fields[0].equals("d") && source.lastCopy() && attribute(name, Metadata.CACHE) != null) {
          caches.add(shown(name));
          if (Arrays.equals(attribute(name, Metadata.WRITABLE_CACHE), new byte[] {'1'})) {
            writableCaches.add(shown(name));
          }
          skipped = name + "/";
        } else {
          add(name, root, fields);
        }
      }
    }
    String complaint = TarPipe.result(complaints);
    int exitCode = find.waitFor();
    if (exitCode != 0 && (exitCode > 1 || !complaint.isEmpty() || vanished.isEmpty())) {
      failure = "cannot list " + shown(root) + ": " + complaint;
    }
  }

  /** Other jobs may change a directory while it is staged in. */
  private boolean takeVanished(String complaint) {
    Matcher parts = VANISHED.matcher(complaint);
    return !source.lastCopy()
        && parts.matches()
        && vanished.add("./" + NativeText.of(parts.group(1)));
  }

  private void add(String name, String root, String[] fields) {
    String stamp = fields[3] + ":" + fields[5];
    String key = fields[2].equals("1") ? name : fields[3];
    switch (fields[0]) {
      case "d" -> directories.add(name);
      case "s" -> {} // a socket means nothing without its process
      case "f" -> addFile(key, name, Long.parseLong(fields[1]), fields[4].equals("0"), stamp);
      case "l" -> {
        symlinks.add(new Link(name, root));
        // Each name of a link may lead elsewhere.
        put(source.lastCopy() ? name : key, name, 0, false, stamp);
      }
      default -> put(key, name, 0, false, stamp);
    }
  }

  private void addFile(String key, String name, long bytes, boolean lacksBlocks, String stamp) {
    try {
      if (source.lastCopy() && (bytes == 0 || lacksBlocks)) {
        readFirstByte(name);
      }
      if (expectsLostStores && lacksStores(name)) {
        withLostStores.add(NativeText.of(source.directory()) + name.substring(1));
        return; // the target may have a whole one
      }
      put(key, name, bytes, bytes > 0 && lacksBlocks && !isOneHole(name), stamp);
    } catch (SystemCallException e) {
      failure = "cannot read %s: %s".formatted(shown(name), e.getMessage());
    }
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

  private byte @Nullable [] attribute(String name, String attribute) {
    try {
      return FilesAt.xattr(top, name, attribute);
    } catch (SystemCallException e) {
      return null; // copying it fails, too, and says why
    }
  }

  /** The name may lead through a link, so the mark is read from the open file. */
  private boolean lacksStores(String name) throws SystemCallException {
    int file = FilesAt.open(top, name, LibC.O_RDONLY | LibC.O_NONBLOCK, 0);
    try {
      return LostStores.isMarked(file);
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

  private static String record(InputStream in) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (int b = in.read(); b > 0; b = in.read()) {
      bytes.write(b);
    }
    return bytes.toString(StandardCharsets.ISO_8859_1);
  }
}
