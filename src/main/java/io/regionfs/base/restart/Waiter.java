package io.regionfs.base.restart;

import io.regionfs.base.posix.processes.ThisProcess;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * A shell that stands for a mount in the foreground while its nodes come and go: {@code waiter.sh}.
 * So a terminal, systemd or a container sees one process for as long as the mount lives.
 */
public final class Waiter {
  private Waiter() {}

  /**
   * Replaces this process by the shell. Returns only if that fails.
   *
   * @param note the file of the {@link WatchdogNote}
   * @param command of the first node; empty: the note names a node that runs already
   */
  public static void become(Path note, List<String> command) {
    List<String> words =
        new ArrayList<>(
            List.of("sh", "-c", "eval \"$REGIONFS_WAITER\"", "regionfs-waiter", note.toString()));
    words.addAll(command);
    Map<String, String> environment = new HashMap<>(System.getenv());
    environment.put("REGIONFS_WAITER", Scripts.WAITER);
    ThisProcess.replaceBy("/bin/sh", words, environment);
  }
}
