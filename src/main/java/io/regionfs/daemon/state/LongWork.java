package io.regionfs.daemon.state;

import io.regionfs.base.posix.DurableFiles;
import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a node does while it starts or ends, if that takes long. The node answers no commands then.
 * So it writes this to a file in its state directory, where commands read it.
 *
 * @param text for display
 * @param failed whether the work has failed; then the text is the reason
 */
public record LongWork(long pid, long start, boolean failed, String text) {
  private static final Logger LOG = LoggerFactory.getLogger(LongWork.class);
  private static final String FILE = "work";
  private static final LongWork NONE = new LongWork(0, 0, false, "");

  /** Of the process that uses the state directory, or of the last one. No text: there is none. */
  public static LongWork in(Path stateDirectory) {
    Path file = stateDirectory.resolve(FILE);
    try {
      if (Files.exists(file)) {
        List<String> lines = Files.readAllLines(file);
        return new LongWork(
            Long.parseLong(lines.get(0)),
            Long.parseLong(lines.get(1)),
            Boolean.parseBoolean(lines.get(2)),
            lines.get(3));
      }
    } catch (IOException | NumberFormatException | IndexOutOfBoundsException e) {
      LOG.debug("{} cannot be read", file, e);
    }
    return NONE;
  }

  /** Whether the process is still at it. */
  public boolean isGoingOn() {
    return !failed && !text.isEmpty() && Processes.isRunning(pid, start);
  }

  static void begin(Path stateDirectory, String text) {
    write(stateDirectory, false, text);
  }

  static void fail(Path stateDirectory, String reason) {
    write(stateDirectory, true, reason);
  }

  static void end(Path stateDirectory) {
    try {
      Files.deleteIfExists(stateDirectory.resolve(FILE));
    } catch (IOException e) {
      LOG.warn("Commands may show work that has ended", e);
    }
  }

  /** A failure must not end the work itself. */
  private static void write(Path stateDirectory, boolean failed, String text) {
    long pid = ProcessHandle.current().pid();
    Path file = stateDirectory.resolve(FILE);
    String lines =
        String.join(
            "\n",
            Long.toString(pid),
            Long.toString(Processes.startOf(pid)),
            Boolean.toString(failed),
            text.replaceAll("\\s+", " ") + "\n");
    try {
      DurableFiles.replace(file, lines.getBytes(StandardCharsets.UTF_8), false);
    } catch (IOException e) {
      LOG.warn("Commands do not see that this process is busy: {}", e.getMessage());
    }
  }
}
