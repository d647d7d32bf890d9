package io.regionfs.jobs;

import io.regionfs.base.posix.RawNames;
import io.regionfs.daemon.state.DefaultDirectories;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Why the command of {@code run} cannot start, as far as that is known before the cluster is up.
 *
 * @param exitCode as a shell would give it
 */
public record MissingCommand(int exitCode, String reason) {
  private static final int NOT_EXECUTABLE = 126;
  private static final int NOT_FOUND = 127;

  /**
   * Empty also if the program may be among the files that are staged in or restored.
   *
   * @param searchPath the value of PATH
   */
  public static Optional<MissingCommand> of(String name, String searchPath, Path mountPoint) {
    List<Path> places =
        name.contains("/")
            ? List.of(Path.of(name))
            : Stream.of(searchPath.split(":", -1))
                .map(directory -> Path.of(directory).resolve(name))
                .toList();
    if (places.stream()
        .anyMatch(place ->
            RawNames.hasReplacedBytes(place.toAbsolutePath().toString())
                || mayAppear(place.toAbsolutePath(), mountPoint)
                || (Files.isRegularFile(place) && Files.isExecutable(place)))) {
      return Optional.empty();
    }
    return Optional.of(
        places.stream()
            .filter(Files::exists)
            .findFirst()
            .map(place ->
                new MissingCommand(
                    NOT_EXECUTABLE,
                    place
                        + " cannot be executed: make it a program with 'chmod +x', or name its interpreter first"))
            .orElse(
                new MissingCommand(
                    NOT_FOUND,
                    name
                        + ": command not found: check its name"
                        + (name.contains("/")
                            ? ""
                            : " and the PATH. Only a script can call a function of the shell"))));
  }

  /** A dangling link on the way may lead into the mount too. */
  private static boolean mayAppear(Path place, Path mountPoint) {
    for (Path at = place; at != null; at = at.getParent()) {
      if (Files.isSymbolicLink(at) && !Files.exists(at)) {
        return true;
      }
    }
    return DefaultDirectories.resolved(place)
        .normalize()
        .startsWith(DefaultDirectories.resolved(mountPoint));
  }
}
