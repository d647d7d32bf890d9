package io.regionfs.posix;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Finds the program with which users mount and unmount. An environment such as conda's may have one
 * first in the PATH that lacks the privilege. libfuse too prefers that of the system.
 */
public final class Fusermount {
  private static final int SET_USER_ID = 04000;

  private Fusermount() {}

  /** The first word of a command. */
  public static String program() {
    return find(Path.of("/"), System.getenv()).map(Path::toString).orElse("fusermount");
  }

  /**
   * The first that is set-user-id, or else the first.
   *
   * @param root the directory that is taken for /
   */
  public static Optional<Path> find(Path root, Map<String, String> environment) {
    List<Path> found =
        Stream.of((environment.getOrDefault("PATH", "") + ":/usr/bin:/bin").split(":", -1))
            .filter(directory -> directory.startsWith("/"))
            .flatMap(
                directory ->
                    Stream.of("fusermount", "fusermount3")
                        .map(root.resolve(directory.substring(1))::resolve))
            .filter(Files::isExecutable)
            .toList();
    return Stream.concat(found.stream().filter(Fusermount::isPrivileged), found.stream())
        .findFirst();
  }

  /** Whether it is root's and set-user-id. */
  public static boolean isPrivileged(Path program) {
    try {
      return Files.getAttribute(program, "unix:uid").equals(0)
          && ((Integer) Files.getAttribute(program, "unix:mode") & SET_USER_ID) != 0;
    } catch (IOException e) {
      return false;
    }
  }
}
