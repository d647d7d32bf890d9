package io.regionfs.cli.up.agent;

import io.regionfs.admin.CommandException;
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
import java.util.UUID;
import java.util.concurrent.Callable;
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
    double total = items.stream().mapToDouble(item -> item.bytes() + (double) FILE_BYTES).sum();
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

  AgentCall.Tree list(Path directory) throws IOException, InterruptedException {
    Process find =
        start(directory, List.of("find", ".", "-mindepth", "1", "-printf", "%y %s %n %D:%i %p\\0"));
    Future<String> complaints = complaints(find);
    Map<String, AgentCall.Item> files = new LinkedHashMap<>();
    List<String> directories = new ArrayList<>();
    try (InputStream in = new BufferedInputStream(find.getInputStream())) {
      for (String line = record(in); !line.isEmpty(); line = record(in)) {
        progress.addAndGet(line.length());
        String[] fields = line.split(" ", 5);
        if (fields[0].equals("d")) {
          directories.add(fields[4]);
        } else if (!fields[0].equals("s")) { // a socket means nothing without its process
          long bytes = fields[0].equals("f") ? Long.parseLong(fields[1]) : 0;
          files
              .computeIfAbsent(
                  fields[2].equals("1") ? fields[4] : fields[3],
                  key -> new AgentCall.Item(bytes, new ArrayList<>(1)))
              .names()
              .add(fields[4]);
        }
      }
    }
    if (find.waitFor() != 0) {
      throw new CommandException("cannot list " + directory + ": " + result(complaints));
    }
    return new AgentCall.Tree(List.copyOf(files.values()), directories);
  }

  private static String record(InputStream in) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    for (int b = in.read(); b > 0; b = in.read()) {
      bytes.write(b);
    }
    return bytes.toString(StandardCharsets.ISO_8859_1);
  }

  /** Returns what tar has warned of, or an empty text. */
  String copy(AgentCall.Copy request) throws IOException, InterruptedException {
    List<Future<String>> streams =
        shares(request.items(), STREAMS).stream()
            .filter(share -> !share.isEmpty())
            .map(share -> inThread(() -> copyAgainIfStale(request, share)))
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
    return warning;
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
    makeParents(request.to(), names);
    Process reader =
        tar(request.from(), "-c", "--format=posix", "--sparse", "--null", "--no-recursion", "-T-");
    Process writer = tar(request.to(), "-xp", "--keep-directory-symlink", "--warning=no-timestamp");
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
    feed(
        names.stream().map(name -> name.substring(0, name.lastIndexOf('/'))).distinct().toList(),
        mkdir);
    if (mkdir.waitFor() != 0) {
      throw new CommandException("cannot write " + directory + ": " + result(complaints));
    }
  }

  private static Process tar(String directory, String... options) throws IOException {
    List<String> command = new ArrayList<>(List.of("tar"));
    command.addAll(TAR_OPTIONS);
    command.addAll(List.of(options));
    return start(Path.of(directory), command);
  }

  private static Process start(Path directory, List<String> command) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(command).directory(directory.toFile());
    builder.environment().remove("TAR_OPTIONS");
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
