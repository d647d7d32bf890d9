package io.regionfs.cli.up.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.meta.Metadata;
import io.regionfs.posix.FilesAt;
import io.regionfs.posix.LibC;
import io.regionfs.posix.NativeText;
import io.regionfs.posix.SystemCallException;
import io.regionfs.threads.DaemonThreads;
import java.io.BufferedInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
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
  private static final int MOST_COMPLAINT_BYTES = 4096;

  /** Attributes of RegionFS describe a file's place in one cluster. */
  private static final List<String> TAR_OPTIONS =
      List.of(
          "-f-",
          "-b128",
          "--numeric-owner",
          "--acls",
          "--xattrs",
          "--xattrs-exclude=user.regionfs.*");

  private final AtomicLong progress;

  /**
   * @param progress grows by the bytes that pass
   */
  TreeCopy(AtomicLong progress) {
    this.progress = progress;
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

  private static double work(List<AgentCall.Item> items) {
    return items.stream().mapToDouble(item -> item.bytes() + (double) FILE_BYTES).sum();
  }

  AgentCall.Tree list(AgentCall.Source source) throws IOException, InterruptedException {
    Path directory = Path.of(source.directory());
    Process find =
        start(
            directory,
            List.of("find", ".", "-mindepth", "1", "-printf", "%y %s %n %D:%i %b %p\\0"));
    Future<String> complaints = complaints(find);
    Map<String, AgentCall.Item> files = new LinkedHashMap<>();
    List<String> directories = new ArrayList<>();
    List<String> caches = new ArrayList<>();
    String skipped = "/"; // find prints the contents of a directory right after it
    int top = FilesAt.openDirectory(NativeText.of(source.directory()));
    try (InputStream in = new BufferedInputStream(find.getInputStream())) {
      for (String line = record(in); !line.isEmpty(); line = record(in)) {
        progress.addAndGet(line.length());
        String[] fields = line.split(" ", 6);
        String name = fields[5];
        if (name.startsWith(skipped)) {
          continue;
        }
        if (fields[0].equals("d") && source.withoutCaches() && isCache(top, name)) {
          caches.add(source.directory() + NativeText.shown(name.substring(1)));
          skipped = name + "/";
        } else if (fields[0].equals("d")) {
          directories.add(name);
        } else if (!fields[0].equals("s")) { // a socket means nothing without its process
          long bytes = fields[0].equals("f") ? Long.parseLong(fields[1]) : 0;
          boolean dense = bytes > 0 && fields[4].equals("0") && !isOneHole(top, name);
          files
              .computeIfAbsent(
                  fields[2].equals("1") ? name : fields[3],
                  key -> new AgentCall.Item(bytes, dense, new ArrayList<>(1)))
              .names()
              .add(name);
        }
      }
    } finally {
      LibC.INSTANCE.close(top);
    }
    if (find.waitFor() != 0) {
      throw new CommandException("cannot list " + directory + ": " + result(complaints));
    }
    return new AgentCall.Tree(List.copyOf(files.values()), directories, caches);
  }

  private static boolean isCache(int top, String name) {
    try {
      return FilesAt.xattr(top, name, Metadata.CACHE) != null;
    } catch (SystemCallException e) {
      return false; // copying it fails, too, and says why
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
   * Returns what tar has warned of, or an empty text. A last copy goes on after a failure, because
   * the cluster may end before anybody can try again.
   */
  String copy(AgentCall.Copy request) throws IOException, InterruptedException {
    Queue<CommandException> failures = new ConcurrentLinkedQueue<>();
    List<Future<String>> streams =
        shares(request.items(), STREAMS).stream()
            .filter(share -> !share.isEmpty())
            .map(share -> inThread(() -> copyInBatches(request, share, failures)))
            .toList();
    String warning = "";
    for (Future<String> stream : streams) {
      String said = result(stream);
      warning = warning.isEmpty() ? said : warning;
    }
    if (request.lastCopy() && !streams.isEmpty()) {
      Process sync = start(Path.of(request.to()), List.of("sync", "-f", "."));
      Future<String> complaints = complaints(sync);
      if (sync.waitFor() != 0) {
        throw new CommandException("cannot write " + request.to() + ": " + result(complaints));
      }
    }
    if (!failures.isEmpty()) {
      throw failures.remove();
    }
    return warning;
  }

  private String copyInBatches(
      AgentCall.Copy request, List<AgentCall.Item> items, Queue<CommandException> failures)
      throws IOException, InterruptedException {
    String warning = "";
    for (List<AgentCall.Item> batch : batches(items)) {
      try {
        String said = copyAgainIfStale(request, batch);
        warning = warning.isEmpty() ? said : warning;
      } catch (CommandException e) {
        if (!request.lastCopy()) {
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

  /** Network filesystems may answer ESTALE while other hosts change the same directory. */
  private String copyAgainIfStale(AgentCall.Copy request, List<AgentCall.Item> items)
      throws IOException, InterruptedException {
    for (int attempt = 1; ; attempt++) {
      try {
        return copy(request, items);
      } catch (CommandException e) {
        if (attempt == ATTEMPTS || !String.valueOf(e.getMessage()).endsWith("Stale file handle")) {
          throw e;
        }
      }
    }
  }

  private String copy(AgentCall.Copy request, List<AgentCall.Item> items)
      throws IOException, InterruptedException {
    List<String> names = items.stream().flatMap(item -> item.names().stream()).toList();
    List<String> holes = items.get(0).dense() ? List.of() : List.of("--sparse");
    if (!request.lastCopy() || request.directories()) {
      makeParents(request.to(), names);
      return pipe(request, names, holes, List.of());
    }
    try (UnfinishedCopies copies = new UnfinishedCopies(request, names)) {
      makeParents(request.to(), copies.temporaryNames());
      String warning;
      try {
        warning = pipe(request, names, holes, List.of(copies.tarOption()));
      } catch (CommandException e) {
        copies.finish(true, progress::incrementAndGet);
        throw e;
      }
      copies.finish(false, progress::incrementAndGet);
      return warning;
    }
  }

  /** Also when it fails, the writer has ended. */
  private String pipe(
      AgentCall.Copy request,
      List<String> names,
      List<String> readerOptions,
      List<String> writerOptions)
      throws IOException, InterruptedException {
    Process reader =
        tar(
            request.from(),
            readerOptions,
            "-c",
            "--format=posix",
            "--null",
            "--no-recursion",
            "-T-");
    Process writer =
        tar(
            request.to(),
            writerOptions,
            "-xp",
            "--keep-directory-symlink",
            "--warning=no-timestamp");
    Future<String> ofReader = complaints(reader);
    Future<String> ofWriter = complaints(writer);
    DaemonThreads.start(() -> feed(names, reader), "names");
    boolean passed = pass(reader, writer);
    if (writer.waitFor() != 0 && !passed) {
      throw new CommandException("cannot write " + request.to() + ": " + result(ofWriter));
    }
    // Exit code 1: a file has changed while it was read.
    if (reader.waitFor() > (request.lastCopy() ? 0 : 1)) {
      throw new CommandException("cannot read " + request.from() + ": " + result(ofReader));
    }
    if (writer.exitValue() != 0) {
      throw new CommandException("cannot write " + request.to() + ": " + result(ofWriter));
    }
    return (result(ofReader) + " " + result(ofWriter)).strip();
  }

  /**
   * tar fails if another one makes a missing parent at the same time. The parents are private until
   * they get their own modes, at the end.
   */
  private static void makeParents(String directory, List<String> names)
      throws IOException, InterruptedException {
    Process mkdir =
        start(Path.of(directory), List.of("sh", "-c", "umask 77; exec xargs -0 mkdir -p --"));
    Future<String> complaints = complaints(mkdir);
    feed(parents(names), mkdir);
    if (mkdir.waitFor() != 0) {
      throw new CommandException("cannot write " + directory + ": " + result(complaints));
    }
  }

  static List<String> parents(List<String> names) {
    return names.stream().map(name -> name.substring(0, name.lastIndexOf('/'))).distinct().toList();
  }

  private static Process tar(String directory, List<String> more, String... options)
      throws IOException {
    List<String> command = new ArrayList<>(List.of("tar"));
    command.addAll(TAR_OPTIONS);
    command.addAll(more);
    command.addAll(List.of(options));
    return start(Path.of(directory), command);
  }

  private static Process start(Path directory, List<String> command) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    builder.environment().remove("TAR_OPTIONS");
    builder.environment().put("LC_ALL", "C"); // patterns must match names that are not UTF-8
    return builder.start();
  }

  private static void feed(List<String> names, Process process) {
    try (OutputStream out = process.getOutputStream()) {
      for (String name : names) {
        out.write((name + "\0").getBytes(StandardCharsets.ISO_8859_1));
      }
    } catch (IOException e) {
      process.toHandle().destroy(); // an incomplete list must not pass for a success
    }
  }

  /** Returns false if the writer has ended early. */
  private boolean pass(Process reader, Process writer) {
    byte[] buffer = new byte[1 << 16];
    try (InputStream in = reader.getInputStream();
        OutputStream out = writer.getOutputStream()) {
      for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
        out.write(buffer, 0, count);
        progress.addAndGet(count);
      }
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /** The first line of a program's stderr, when it has ended. */
  private static Future<String> complaints(Process process) {
    return inThread(
        () -> {
          try (InputStream err = process.getErrorStream()) {
            String text = new String(err.readNBytes(MOST_COMPLAINT_BYTES), StandardCharsets.UTF_8);
            err.transferTo(OutputStream.nullOutputStream());
            return text.lines().findFirst().orElse("");
          }
        });
  }

  private static Future<String> inThread(Callable<String> work) {
    FutureTask<String> task = new FutureTask<>(work);
    DaemonThreads.start(task, "copy");
    return task;
  }

  private static String result(Future<String> task) throws InterruptedException {
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw new CommandException(
          String.valueOf(e.getCause() == null ? e : e.getCause().getMessage()), e);
    }
  }
}
