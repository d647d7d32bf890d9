package io.regionfs.daemon.state;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.ShellQuoting;
import io.regionfs.base.posix.Users;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.daemon.options.NodeOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * Knows whether systemd-logind deletes lent memory when a user's last session ends. It removes
 * /run/user/UID, and with {@code RemoveIPC=yes} the user's files in /dev/shm. Root, system users
 * and users who linger are spared. Source: logind.conf(5), loginctl(1).
 *
 * @param root the directory that is taken for /; tests use their own
 */
public record LogoutCleanup(Path root, int uid) {
  private static final int LAST_SYSTEM_USER = 999;

  /** A file in one of them hides those of its name in the later ones. */
  private static final List<String> CONFIGURATION =
      List.of("etc/systemd", "run/systemd", "usr/local/lib/systemd", "usr/lib/systemd");

  /** The warning for the memory of a node that this user starts; empty: there is none. */
  public static String warningFor(NodeOptions node) {
    if (node.flags().readOnlyHost()) {
      return "";
    }
    try {
      return new LogoutCleanup(Path.of("/"), Processes.ownUser())
          .warning(node.memoryDirectory().toRealPath());
    } catch (IOException e) {
      return ""; // the node refuses this directory, and says why
    }
  }

  /**
   * What would happen and, after a colon, the cure; empty: files there survive a logout.
   *
   * @param directory without symbolic links
   */
  public String warning(Path directory) {
    boolean logindRuns = Files.isDirectory(root.resolve("run/systemd/seats"));
    if (!logindRuns || uid == 0) {
      return "";
    }
    boolean shared =
        directory.startsWith("/dev/shm") && Integer.toUnsignedLong(uid) > LAST_SYSTEM_USER;
    if (!directory.startsWith("/run/user/" + uid) && !(shared && removesIpc())) {
      return "";
    }
    String user = Objects.requireNonNullElse(Users.nameOf(uid), Integer.toUnsignedString(uid));
    if (Files.exists(root.resolve("var/lib/systemd/linger").resolve(user))) {
      return "";
    }
    return "systemd-logind deletes this user's files in "
        + directory
        + " at the last logout, and so the bytes that this host lends: run "
        + ShellQuoting.command("loginctl", "enable-linger", user)
        + (shared ? ", set RemoveIPC=no in /etc/systemd/logind.conf," : "")
        + " or give --memory-dir on another tmpfs";
  }

  /** Without a setting, it is systemd's own default, which Debian and Ubuntu keep. */
  private boolean removesIpc() {
    boolean removes = true;
    for (Path file : configurationFiles()) {
      for (String line : lines(file)) {
        String[] sides = line.split("=", 2);
        if (sides.length == 2 && sides[0].strip().equals("RemoveIPC")) {
          removes = UserInput.truth(sides[1]).orElse(removes);
        }
      }
    }
    return removes;
  }

  /** In the order in which logind reads them. */
  private List<Path> configurationFiles() {
    List<Path> files = new ArrayList<>();
    CONFIGURATION.stream()
        .map(directory -> root.resolve(directory).resolve("logind.conf"))
        .filter(Files::exists)
        .findFirst()
        .ifPresent(files::add);
    Map<String, Path> dropIns = new TreeMap<>();
    for (String directory : CONFIGURATION) {
      String[] names = root.resolve(directory).resolve("logind.conf.d").toFile().list();
      for (String name : names == null ? new String[0] : names) {
        if (name.endsWith(".conf")) {
          dropIns.putIfAbsent(name, root.resolve(directory + "/logind.conf.d/" + name));
        }
      }
    }
    files.addAll(dropIns.values());
    return files;
  }

  private static List<String> lines(Path file) {
    try {
      return Files.readAllLines(file, StandardCharsets.ISO_8859_1);
    } catch (IOException e) {
      return List.of(); // masked by a link to nothing, or only for root
    }
  }
}
