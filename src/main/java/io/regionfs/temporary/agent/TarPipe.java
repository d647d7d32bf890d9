package io.regionfs.temporary.agent;

import io.regionfs.admin.CommandException;
import io.regionfs.threads.DaemonThreads;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/** Copies files from one GNU tar to another, and runs the other tools of a copy. */
final class TarPipe {
  /**
   * What tar says if the bytes have arrived, but the target does not take an attribute: it squashes
   * root, knows no modes, or the directory is another user's.
   */
  private static final Pattern LOST_ATTRIBUTE =
      Pattern.compile(
          "tar: .*: Cannot (utime|change (mode|ownership) to [^:]*): (Operation not (permitted|supported)|Permission denied|Invalid argument|Function not implemented)"
              + "|tar: (acl_\\w+|\\w*setxattrat): .*: Operation not (permitted|supported)",
          Pattern.DOTALL);

  /** The reasons for which a name leads nowhere any more. */
  private static final String NO_SUCH_FILE = "No such file or directory|Not a directory";

  /** What tar says with exit code 1. */
  private static final Pattern CHANGED =
      Pattern.compile("tar: .*: (file changed as we read it|File shrank by .*)");

  private static final Pattern VANISHED =
      Pattern.compile(
          "tar: .*: (File removed before we read it|(Warning: )?Cannot \\w+[^:]*: (%s))"
              .formatted(NO_SUCH_FILE));

  /** The last words of tar, and the loader's about a library in LD_PRELOAD that it ignores. */
  private static final Pattern NO_REASON =
      Pattern.compile("tar: Exiting with failure status|ERROR: ld\\.so: ");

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
  TarPipe(AtomicLong progress) {
    this.progress = progress;
  }

  /**
   * Also when it fails, the writer has ended.
   *
   * @param onVanished runs at the end of a stage-in whose source has lost some of the names
   */
  String pipe(
      AgentCall.Copy request,
      List<String> names,
      List<String> readerOptions,
      List<String> writerOptions,
      Runnable onVanished)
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
    Process writer = tar(request.to(), writerOptions, "-xp", "--warning=no-timestamp");
    AtomicBoolean vanished = new AtomicBoolean();
    Predicate<String> takesVanished =
        line -> {
          boolean takes = !request.lastCopy() && VANISHED.matcher(line).matches();
          vanished.compareAndSet(false, takes);
          return takes;
        };
    Future<String> ofReader = complaints(reader, takesVanished);
    Future<String> ofWriter = complaints(writer);
    DaemonThreads.start(() -> feed(names, reader), "names");
    boolean passed = pass(reader, writer);
    if (writer.waitFor() != 0 && !passed) {
      throw new CommandException("cannot write " + request.to() + ": " + result(ofWriter));
    }
    // Exit code 1: a file has changed while it was read.
    if (reader.waitFor() > (request.lastCopy() ? 0 : 1)
        && !(reader.exitValue() == 2 && isSlight(result(ofReader)) && vanished.get())) {
      throw new CommandException("cannot read " + request.from() + ": " + result(ofReader));
    }
    if (writer.exitValue() != 0 && !hasOnlyLostAttributes(writer, result(ofWriter))) {
      throw new CommandException("cannot write " + request.to() + ": " + result(ofWriter));
    }
    String warning = (result(ofReader) + " " + result(ofWriter)).strip();
    if (vanished.get()) {
      onVanished.run();
    }
    return warning;
  }

  private static boolean isSlight(String complaint) {
    return complaint.isEmpty() || CHANGED.matcher(complaint).matches();
  }

  private static boolean hasOnlyLostAttributes(Process tar, String complaint) {
    return tar.exitValue() == 2 && LOST_ATTRIBUTE.matcher(complaint).matches();
  }

  private static Process tar(String directory, List<String> more, String... options)
      throws IOException {
    List<String> command = new ArrayList<>(List.of("tar"));
    command.addAll(TAR_OPTIONS);
    command.addAll(more);
    command.addAll(List.of(options));
    return start(Path.of(directory), command);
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

  static Process start(Path directory, List<String> command) throws IOException {
    ProcessBuilder builder =
        new ProcessBuilder(Slurm.ignoringSigterm(command)).directory(directory.toFile());
    builder.environment().remove("TAR_OPTIONS");
    // The job's environment may have tools of these names that lack GNU's options.
    builder.environment().merge("PATH", "/usr/bin:/bin", (own, system) -> system + ":" + own);
    builder.environment().put("LC_ALL", "C"); // patterns must match names that are not UTF-8
    return builder.start();
  }

  private static void feed(List<String> names, Process process) {
    try (OutputStream out = process.getOutputStream()) {
      for (String name : names) {
        out.write((name + "\0").getBytes(StandardCharsets.ISO_8859_1));
      }
    } catch (IOException e) {
      process.toHandle().destroyForcibly(); // an incomplete list must not pass for a success
    }
  }

  /** The gravest line of a program's stderr, when it has ended: the first of its kind. */
  static Future<String> complaints(Process process) {
    return complaints(process, line -> false);
  }

  /**
   * @param takes gets each line, and returns true for one that is no complaint
   */
  static Future<String> complaints(Process process, Predicate<String> takes) {
    return inThread(() -> {
      String grave = "";
      String slight = "";
      try (BufferedReader err = process.errorReader(StandardCharsets.UTF_8)) {
        for (String line = err.readLine(); line != null; line = err.readLine()) {
          if (takes.test(line)) {
            continue;
          }
          if (LOST_ATTRIBUTE.matcher(line).matches() || CHANGED.matcher(line).matches()) {
            slight = slight.isEmpty() ? line : slight;
          } else if (grave.isEmpty() && !NO_REASON.matcher(line).lookingAt()) {
            grave = line;
          }
        }
      }
      return grave.isEmpty() ? slight : grave;
    });
  }

  static <R> Future<R> inThread(Callable<R> work) {
    FutureTask<R> task = new FutureTask<>(work);
    DaemonThreads.start(task, "copy");
    return task;
  }

  static <R> R result(Future<R> task) throws InterruptedException {
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw new CommandException(
          String.valueOf(e.getCause() == null ? e : e.getCause().getMessage()), e);
    }
  }
}
