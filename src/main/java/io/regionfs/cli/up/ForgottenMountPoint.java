package io.regionfs.cli.up;

import io.regionfs.base.posix.ShellQuoting;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/** Keeps {@code run} from taking the first word of its command for the mount point. */
final class ForgottenMountPoint {
  private ForgottenMountPoint() {}

  /**
   * @param before the arguments in front of what was taken for the command
   * @param searchPath the value of PATH
   * @throws IllegalArgumentException if the mount point names a program, and no {@code --} after it
   *     shows that it is meant
   */
  static void check(Path mountPoint, List<String> before, String searchPath) {
    if (before.getLast().equals("--")) {
      return;
    }
    String name = mountPoint.toString();
    boolean isSearched =
        before.contains(name)
            && !name.contains("/")
            && (before.contains("--") || !Files.isDirectory(mountPoint));
    Stream<Path> programs =
        Stream.of(isSearched ? searchPath.split(":", -1) : new String[] {""})
            .map(directory -> Path.of(directory).resolve(mountPoint));
    if (programs.anyMatch(file -> Files.isRegularFile(file) && Files.isExecutable(file))) {
      throw new IllegalArgumentException(
          "the mount point is missing, because %s is a program: write 'regionfs run DIR -- COMMAND'"
              .formatted(ShellQuoting.quote(name)));
    }
  }
}
