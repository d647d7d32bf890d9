package io.regionfs.cli.process;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.PrivateFiles;
import io.regionfs.daemon.LaunchSpec;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts a process that continues after the command has ended. It runs the same program with {@link
 * #OPTION}.
 *
 * <ul>
 *   <li>Its stdout is a pipe to the command. It writes one line there, to report that it is ready
 *       or has failed.
 *   <li>Its log is a file.
 *   <li>Its stderr is another file, for messages of the JVM itself.
 *   <li>It stays in the command's process group until it is ready, and only then makes a session of
 *       its own. While an automount is pending, autofs blocks every process that looks at the mount
 *       point, except those in the automounter's group. Source: the kernel's
 *       Documentation/filesystems/autofs.rst, "detecting the daemon".
 * </ul>
 */
public final class BackgroundProcess {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundProcess.class);
  private static final long END_SECONDS = 30;

  /** Tells the process that it runs in the background. */
  public static final String OPTION = LaunchSpec.IN_BACKGROUND;

  public static final String LOG_FILE = LaunchSpec.LOG_FILE;
  private static final String STDERR_FILE = "stderr.log";

  /** Tells the launcher where to write that the JVM has run out of memory. */
  private static final String LOG_VARIABLE = "REGIONFS_BACKGROUND_LOG";

  private static final String READY = "ready";
  private static final String FAILED = LaunchSpec.FAILED;

  private BackgroundProcess() {}

  /**
   * A process that is ready.
   *
   * @param remark a message for the user; empty: none
   */
  public record Started(long pid, String remark) {}

  /**
   * Starts the process and waits until it is ready.
   *
   * @param arguments the arguments of the program, beginning with the command
   * @throws CommandException with the message of the process, if it fails to start
   */
  public static Started start(List<String> arguments, Path stateDirectory) {
    return start(builder(ThisProgram.words(), arguments, stateDirectory), stateDirectory);
  }

  /**
   * @param program the words that start RegionFS
   */
  public static ProcessBuilder builder(
      List<String> program, List<String> arguments, Path stateDirectory) {
    makeLogsPrivate(stateDirectory);
    List<String> command = new ArrayList<>(program);
    command.add(arguments.get(0));
    command.add(OPTION);
    command.addAll(arguments.subList(1, arguments.size()));
    ProcessBuilder builder = new ProcessBuilder(command);
    builder
        .environment()
        .put(LOG_VARIABLE, stateDirectory.resolve(LOG_FILE).toAbsolutePath().toString());
    return builder
        .directory(new File("/"))
        .redirectError(stateDirectory.resolve(STDERR_FILE).toFile());
  }

  /** The state directory may be one of the user's, which others can read. */
  static void makeLogsPrivate(Path stateDirectory) {
    try {
      Logging.makePrivate(stateDirectory.resolve(LOG_FILE));
      PrivateFiles.create(stateDirectory.resolve(STDERR_FILE));
    } catch (IOException e) {
      LOG.warn("The logs cannot be made private: {}", DefaultDirectories.explain(e));
    }
  }

  public static Started start(ProcessBuilder builder, Path stateDirectory) {
    try {
      Process process = builder.redirectInput(new File("/dev/null")).start();
      Thread giveUp = new Thread(() -> end(process), "give-up");
      Runtime.getRuntime().addShutdownHook(giveUp);
      try (BufferedReader said =
          new BufferedReader(
              new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
        // The JVM writes its own warnings to stdout, too.
        String line = said.readLine();
        String printed = "";
        while (line != null && !line.startsWith(READY) && !line.startsWith(FAILED)) {
          printed = line.length() > 1 ? line : printed;
          line = said.readLine();
        }
        forget(giveUp);
        return outcome(process, line, printed, stateDirectory);
      }
    } catch (IOException e) {
      throw new CommandException("cannot start in the background: " + e.getMessage(), e);
    }
  }

  /** Ends the process if the user presses Ctrl-C. Otherwise the mount would appear later. */
  private static void end(Process process) {
    process.destroy();
    try {
      process.waitFor(END_SECONDS, TimeUnit.SECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // stop waiting
    }
  }

  private static void forget(Thread hook) {
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException e) {
      LOG.debug("it is at work", e);
    }
  }

  private static Started outcome(
      Process process, @Nullable String said, String printed, Path stateDirectory)
      throws IOException {
    if (said != null && said.startsWith(READY)) {
      return new Started(process.pid(), said.substring(READY.length()).strip());
    }
    if (said != null && said.startsWith(FAILED)) {
      throw new CommandException(said.substring(FAILED.length()));
    }
    String stderr = (printed + " " + lastLine(stateDirectory.resolve(STDERR_FILE))).strip();
    throw new CommandException(
        "the process in the background ended before it was ready: "
            + (stderr.isEmpty() ? "see " + stateDirectory.resolve(LOG_FILE) : stderr));
  }

  private static String lastLine(Path file) throws IOException {
    List<String> lines = Files.exists(file) ? Files.readAllLines(file) : List.of();
    return lines.isEmpty() ? "" : lines.getLast().strip();
  }

  /** Reports that the background process is ready. It calls this once. */
  public static void ready(String remark) {
    if (LibC.INSTANCE.getsid(0) != ProcessHandle.current().pid() && LibC.INSTANCE.setsid() < 0) {
      int errno = LibC.errno();
      LOG.warn("No session of its own (errno {}): this process ends with its terminal", errno);
    }
    say(READY + " " + oneLine(remark));
  }

  /** Reports that the background process could not start. It calls this once. */
  static void failed(String reason) {
    say(FAILED + oneLine(reason));
  }

  private static String oneLine(String text) {
    return text.replaceAll("\\s*\\R\\s*", " ");
  }

  private static void say(String line) {
    PrintStream out = System.out;
    out.println(line);
    out.flush();
    out.close(); // the reader may wait for the end of the stream; the JVM opens /dev/null instead
  }
}
