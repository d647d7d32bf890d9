package io.regionfs.base.posix.mounts;

import io.regionfs.base.posix.Capabilities;
import io.regionfs.base.posix.LibC;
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

  /** A call of libfuse, which returns a pointer. */
  public interface Mounting {
    long run() throws IOException;
  }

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
            .flatMap(directory ->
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

  /**
   * The one that mounts. libfuse 2 runs the system's {@code fusermount} if there is one. Otherwise
   * {@link #whileOffered} leads it to the one that {@link #find} chooses.
   */
  public static Optional<Path> ofLibfuse(Path root, Map<String, String> environment) {
    return ofSystem(root).or(() -> find(root, environment));
  }

  private static Optional<Path> ofSystem(Path root) {
    return Stream.of("usr/bin/fusermount", "bin/fusermount")
        .map(root::resolve)
        .filter(Files::isExecutable)
        .findFirst();
  }

  /**
   * Runs a call of libfuse 2 that mounts. That library knows only the name {@code fusermount}, and
   * a host may have only {@code fusermount3}. So a link of that name is first in the PATH
   * meanwhile.
   */
  public static long whileOffered(Mounting call) throws IOException {
    Path root = Path.of("/");
    Optional<Path> program = find(root, System.getenv());
    if (program.isEmpty() || ofSystem(root).isPresent() || Capabilities.allowMounting()) {
      return call.run();
    }
    String path = System.getenv().getOrDefault("PATH", "/usr/bin:/bin");
    Path directory = Files.createTempDirectory("regionfs-fusermount-");
    Path link = directory.resolve("fusermount");
    try {
      Files.createSymbolicLink(link, program.get());
      LibC.INSTANCE.setenv("PATH", directory + ":" + path, 1);
      return call.run();
    } finally {
      LibC.INSTANCE.setenv("PATH", path, 1);
      Files.deleteIfExists(link);
      Files.delete(directory);
    }
  }
}
