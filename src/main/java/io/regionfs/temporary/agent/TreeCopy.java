package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.meta.Metadata;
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
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Lists a tree with GNU find, and copies a share of it with GNU tar, which knows sparse files, hard
 * links, ACLs and extended attributes. Names are bytes: each is a string in ISO 8859-1.
 */
public final class TreeCopy {
  /** How many copies run side by side on a host. Small files mostly wait for a server. */
  private static final int STREAMS = 4;

  /** Making a file takes about as long as copying so many bytes. */
  private static final long FILE_BYTES = 256 << 10;

  /** So much is copied by one tar. It bounds the room that unfinished copies take. */
  private static final long BATCH_BYTES = 1 << 30;

  private static final int ATTEMPTS = 4;

  private final AtomicLong progress;
  private final TarPipe tar;

  /** How many {@link UnfinishedCopies} there are. */
  private final AtomicInteger unfinished = new AtomicInteger();

  private volatile boolean aborted;

  /**
   * @param progress grows by the bytes that pass
   */
  TreeCopy(AtomicLong progress) {
    this.progress = progress;
    this.tar = new TarPipe(progress);
  }

  /** Ends all copies, and gives them a moment to remove their unfinished files. */
  void abort(Duration patience) {
    aborted = true;
    try {
      HostProcesses.await(
          () -> {
            // The node and the replica are children too, and may have to stay.
            ProcessHandle.current()
                .children()
                .filter(child -> child.info().command().orElse("").matches(".*/(tar|find)"))
                .forEach(ProcessHandle::destroyForcibly);
            return unfinished.get() == 0;
          },
          patience);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // the process ends anyway
    }
  }

  private void checkNotAborted() {
    if (aborted) {
      throw new CommandException("the copy was interrupted");
    }
  }

  /** The same text on all hosts that share the directory. */
  public static String fingerprint(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) { // which refreshes the times of NFS, too
      String names = entries.map(Path::toString).sorted().collect(Collectors.joining("\0"));
      return UUID.nameUUIDFromBytes(names.getBytes(StandardCharsets.UTF_8))
          + " "
          + Files.getLastModifiedTime(directory);
    }
  }

  /** Cuts the list into so many pieces of about equal work. Neighbours stay together. */
  public static List<List<AgentCall.Item>> shares(List<AgentCall.Item> items, int count) {
    double total = work(items);
    List<List<AgentCall.Item>> shares = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      shares.add(new ArrayList<>());
    }
    double before = 0;
    for (AgentCall.Item item : items) {
      double work = item.bytes() + (double) FILE_BYTES;
      shares.get(Math.min(count - 1, (int) ((before + work / 2) / total * count))).add(item);
      before += work;
    }
    return shares;
  }

  /** Directories, each as an item. */
  public static List<AgentCall.Item> items(List<String> directories) {
    return directories.stream().flatMap(name -> together(List.of(name)).stream()).toList();
  }

  /** Directories as one item, so that one tar sets their modes in the right order. */
  public static List<AgentCall.Item> together(List<String> directories) {
    return directories.isEmpty()
        ? List.of()
        : List.of(new AgentCall.Item(0, false, directories, ""));
  }

  /** The work of one thread. */
  interface ShareWork<R> {
    R run(List<AgentCall.Item> items) throws IOException, InterruptedException;
  }

  /** Shares the items among a few threads. The results are in the items' order. */
  static <R> List<R> inStreams(List<AgentCall.Item> items, ShareWork<R> work)
      throws InterruptedException {
    List<Future<R>> streams =
        shares(items, STREAMS).stream()
            .filter(share -> !share.isEmpty())
            .map(share -> TarPipe.inThread(() -> work.run(share)))
            .toList();
    List<R> results = new ArrayList<>();
    for (Future<R> stream : streams) {
      results.add(TarPipe.result(stream));
    }
    return results;
  }

  private static double work(List<AgentCall.Item> items) {
    return items.stream().mapToDouble(item -> item.bytes() + (double) FILE_BYTES).sum();
  }

  AgentCall.Tree list(AgentCall.Source source) throws IOException, InterruptedException {
    Path directory = Path.of(source.directory());
    if (!Files.isDirectory(directory)) {
      throw new CommandException("there is no directory " + directory);
    }
    Process find =
        TarPipe.start(
            directory,
            List.of("find", ".", "-mindepth", "1", "-printf", "%y %s %n %D:%i %b %T@:%m %p\\0"));
    Future<String> complaints = TarPipe.complaints(find);
    Map<String, AgentCall.Item> files = new LinkedHashMap<>();
    List<String> directories = new ArrayList<>();
    List<String> caches = new ArrayList<>();
    String failure = "";
    String skipped = "/"; // find prints the contents of a directory right after it
    int top = FilesAt.openDirectory(NativeText.of(source.directory()));
    try (InputStream in = new BufferedInputStream(find.getInputStream())) {
      for (String line = record(in); !line.isEmpty(); line = record(in)) {
        progress.addAndGet(line.length());
        String[] fields = line.split(" ", 7);
        String name = fields[6];
        if (name.startsWith(skipped)) {
          continue;
        }
        if (fields[0].equals("d") && source.lastCopy() && isCache(top, name)) {
          caches.add(source.directory() + NativeText.shown(name.substring(1)));
          skipped = name + "/";
        } else if (fields[0].equals("d")) {
          directories.add(name);
        } else if (!fields[0].equals("s")) { // a socket means nothing without its process
          long bytes = fields[0].equals("f") ? Long.parseLong(fields[1]) : 0;
          if (source.lastCopy() && fields[0].equals("f") && (bytes == 0 || fields[4].equals("0"))) {
            try {
              readFirstByte(top, name);
            } catch (SystemCallException e) {
              failure =
                  "cannot read %s%s: %s"
                      .formatted(directory, NativeText.shown(name.substring(1)), e.getMessage());
              continue;
            }
          }
          boolean dense = bytes > 0 && fields[4].equals("0") && !isOneHole(top, name);
          String stamp = fields[3] + ":" + fields[5];
          files
              .computeIfAbsent(
                  fields[2].equals("1") ? name : fields[3],
                  key -> new AgentCall.Item(bytes, dense, new ArrayList<>(1), stamp))
              .names()
              .add(name);
        }
      }
    } finally {
      LibC.INSTANCE.close(top);
    }
    if (find.waitFor() != 0) {
      failure = "cannot list " + directory + ": " + TarPipe.result(complaints);
    }
    return new AgentCall.Tree(List.copyOf(files.values()), directories, caches, failure);
  }

  private static boolean isCache(int top, String name) {
    try {
      return FilesAt.xattr(top, name, Metadata.CACHE) != null;
    } catch (SystemCallException e) {
      return false; // copying it fails, too, and says why
    }
  }

  /** A file that was lost while it was written looks empty, and tar does not read empty files. */
  private static void readFirstByte(int top, String name) throws SystemCallException {
    int file = FilesAt.open(top, name, LibC.O_RDONLY | LibC.O_NONBLOCK | FilesAt.O_NOFOLLOW, 0);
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
  private static boolean isOneHole(int top, String name) {
    try {
      int file = FilesAt.open(top, name, LibC.O_RDONLY | LibC.O_NONBLOCK, 0);
      boolean hole =
          LibC.INSTANCE.lseek(file, 0, LibC.SEEK_DATA) < 0 && LibC.errno() == FilesAt.ENXIO;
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

  /**
   * A last copy goes on after a failure, because the cluster may end before anybody can try again.
   * Its directories must have been {@linkplain TargetTree#prepare prepared}.
   */
  AgentCall.Copied copy(AgentCall.Copy request) throws IOException, InterruptedException {
    Queue<CommandException> failures = new ConcurrentLinkedQueue<>();
    Queue<String> remarks = new ConcurrentLinkedQueue<>();
    List<String> warnings =
        inStreams(request.items(), share -> copyInBatches(request, share, remarks, failures));
    if (request.lastCopy() && !warnings.isEmpty() && !aborted) {
      Process sync = TarPipe.start(Path.of(request.to()), List.of("sync", "-f", "."));
      Future<String> complaints = TarPipe.complaints(sync);
      if (sync.waitFor() != 0) {
        throw new CommandException(
            "cannot write " + request.to() + ": " + TarPipe.result(complaints));
      }
    }
    if (!failures.isEmpty()) {
      throw failures.remove();
    }
    String warning = warnings.stream().filter(text -> !text.isEmpty()).findFirst().orElse("");
    return new AgentCall.Copied(warning, List.copyOf(remarks));
  }

  private String copyInBatches(
      AgentCall.Copy request,
      List<AgentCall.Item> items,
      Queue<String> remarks,
      Queue<CommandException> failures)
      throws IOException, InterruptedException {
    String warning = "";
    for (List<AgentCall.Item> batch : batches(items)) {
      try {
        String said = copyWithRetries(request, batch, remarks);
        warning = warning.isEmpty() ? said : warning;
      } catch (CommandException e) {
        if (!request.lastCopy() || aborted) {
          throw e;
        }
        failures.add(e);
      }
    }
    return warning;
  }

  /** All items of a batch are dense, or none is. */
  private static List<List<AgentCall.Item>> batches(List<AgentCall.Item> items) {
    return items.stream().collect(Collectors.groupingBy(AgentCall.Item::dense)).values().stream()
        .flatMap(
            kind ->
                shares(kind, (int) Math.min(kind.size(), Math.ceil(work(kind) / BATCH_BYTES)))
                    .stream())
        .filter(batch -> !batch.isEmpty())
        .toList();
  }

  /**
   * Network filesystems may answer ESTALE while other hosts change the same directory. A target
   * without hard links gets a copy for each name.
   */
  private String copyWithRetries(
      AgentCall.Copy request, List<AgentCall.Item> items, Queue<String> remarks)
      throws IOException, InterruptedException {
    List<String> names = items.stream().flatMap(item -> item.names().stream()).toList();
    List<String> options = new ArrayList<>(items.get(0).dense() ? List.of() : List.of("--sparse"));
    for (int attempt = 1; ; attempt++) {
      try {
        return copy(request, names, options, remarks);
      } catch (CommandException e) {
        String reason = String.valueOf(e.getMessage());
        boolean lacksLinks = reason.contains(": Cannot hard link to ");
        if (attempt == ATTEMPTS || !(lacksLinks || reason.endsWith("Stale file handle"))) {
          throw e;
        }
        if (!reason.endsWith("Stale file handle")) {
          options.add("--hard-dereference");
        }
      }
    }
  }

  private String copy(
      AgentCall.Copy request, List<String> names, List<String> options, Queue<String> remarks)
      throws IOException, InterruptedException {
    if (!request.lastCopy() || request.directories()) {
      makeParents(request.to(), names);
      return tar.pipe(request, names, options, List.of());
    }
    unfinished.incrementAndGet();
    try (UnfinishedCopies copies = new UnfinishedCopies(request, names, remarks::add)) {
      String warning;
      checkNotAborted();
      try {
        makeParents(request.to(), copies.temporaryNames());
        warning = tar.pipe(request, copies.names(), options, List.of(copies.tarOption()));
      } catch (CommandException e) {
        checkNotAborted();
        copies.finish(true, progress::incrementAndGet);
        throw e;
      }
      copies.finish(false, progress::incrementAndGet);
      return warning;
    } finally {
      unfinished.decrementAndGet();
    }
  }

  /**
   * tar fails if another one makes a missing parent at the same time. The parents are private until
   * they get their own modes, at the end.
   */
  private static void makeParents(String directory, List<String> names)
      throws IOException, InterruptedException {
    Process mkdir =
        TarPipe.start(
            Path.of(directory), List.of("sh", "-c", "umask 77; exec xargs -0 -r mkdir -p --"));
    Future<String> complaints = TarPipe.complaints(mkdir);
    TarPipe.feed(parents(names), mkdir);
    if (mkdir.waitFor() != 0) {
      throw new CommandException("cannot write " + directory + ": " + TarPipe.result(complaints));
    }
  }

  static List<String> parents(List<String> names) {
    return names.stream().map(TreeCopy::parent).distinct().toList();
  }

  public static String parent(String name) {
    return name.substring(0, name.lastIndexOf('/'));
  }
}
