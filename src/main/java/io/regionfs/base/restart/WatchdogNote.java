package io.regionfs.base.restart;

import io.regionfs.base.posix.Descriptors;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.Processes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Optional;

/**
 * What a {@link Watchdog} has written to its file in the runtime directory. The first line has
 * three process numbers, as in the components. A second line has the reason.
 *
 * @param watchdog 0: it has ended the connection
 * @param node that serves the mount, or is starting to
 * @param waiter that stands for the mount in the foreground; 0: there is none
 * @param reason why the last node could not start, or why the connection was ended; may be empty
 */
public record WatchdogNote(long watchdog, long node, long waiter, String reason) {
  private static final WatchdogNote NONE = new WatchdogNote(0, 0, 0, "");
  private static final int SIGTERM = 15;

  /** The descriptor in which holder.sh keeps the connection. */
  private static final int CONNECTION = 3;

  /** All components are empty if there is no note. */
  public static WatchdogNote read(Path file) {
    try {
      List<String> lines = Files.readAllLines(file);
      String[] words = lines.isEmpty() ? new String[0] : lines.get(0).split(" ", -1);
      return words.length < 3
          ? NONE
          : new WatchdogNote(
              Long.parseLong(words[0]),
              Long.parseLong(words[1]),
              Long.parseLong(words[2]),
              lines.size() < 2 ? "" : lines.getLast());
    } catch (IOException | NumberFormatException e) {
      return NONE;
    }
  }

  /** For a node that cannot take over. The watchdog passes the reason on if it gives up. */
  public static void explain(Path file, String reason) throws IOException {
    Files.writeString(
        file, reason.replaceAll("\\s*\\R\\s*", " ") + "\n", StandardOpenOption.APPEND);
  }

  /** Whether the watchdog runs. If the node does not, the watchdog is starting another one. */
  public boolean isHeld() {
    try {
      return watchdog != 0
          && Files.readString(
                  Path.of("/proc/" + watchdog + "/cmdline"), StandardCharsets.ISO_8859_1)
              .contains(Watchdog.NAME);
    } catch (IOException e) {
      return false;
    }
  }

  /**
   * Tells a watchdog whose node has ended to end the connection, and the node that it is starting.
   */
  public void giveUp() {
    if (isHeld()) {
      LibC.INSTANCE.kill((int) watchdog, SIGTERM);
    }
  }

  /** The node that the watchdog waits for, if the watchdog's own node has ended. */
  public Optional<ProcessHandle> successor() {
    boolean orphaned =
        isHeld()
            && ProcessHandle.of(watchdog)
                .flatMap(ProcessHandle::parent)
                .filter(parent -> parent.pid() != node)
                .isPresent();
    return orphaned && Processes.startOf(node) != 0 ? ProcessHandle.of(node) : Optional.empty();
  }

  /** Ends the watchdog alone. The caller keeps the connection, and starts the further nodes. */
  public void dismiss() {
    if (isHeld()) {
      ProcessHandle.of(watchdog).ifPresent(ProcessHandle::destroyForcibly);
    }
  }

  /** Returns a descriptor of the connection that the watchdog holds. The caller closes it. */
  int copyConnection() throws IOException {
    return Descriptors.copyFrom(watchdog, CONNECTION);
  }
}
