package io.regionfs.cli.lookup;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.copy.archive.MountAttributes;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlClient;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.FileMessages;
import io.regionfs.daemon.admin.UnavailablePath;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Finds out whether paths are {@link UnavailablePath}. The kernel says only EIO, so the node is
 * asked.
 */
public final class UnavailablePathCheck {
  /** As in path_resolution(7). */
  private static final int MOST_SYMLINKS = 40;

  private UnavailablePathCheck() {}

  /**
   * The paths that are not blocked.
   *
   * @param unavailable is told of the others
   */
  public static List<Path> usable(List<Path> paths, Consumer<UnavailablePath> unavailable) {
    List<Path> usable = new ArrayList<>();
    for (Path path : paths) {
      examine(path).ifPresentOrElse(unavailable, () -> usable.add(path));
    }
    return usable;
  }

  private static Optional<UnavailablePath> examine(Path path) {
    try {
      var _ = currentRealPath(path);
      return Optional.empty();
    } catch (IOException e) {
      return causeOf(path, e);
    }
  }

  /** As {@link Path#toRealPath}, but fails for a blocked path, which stat(2) still finds. */
  static Path currentRealPath(Path path) throws IOException {
    Path real = path.toRealPath();
    MountAttributes.requireCurrent(AtSyscalls.AT_FDCWD, RawNames.of(real.toString()));
    return real;
  }

  /** Empty if the call on this path has failed for another cause, or the node does not say. */
  public static Optional<UnavailablePath> causeOf(Path given, IOException failure) {
    if (failure instanceof NoSuchFileException || failure instanceof AccessDeniedException) {
      return Optional.empty();
    }
    try {
      Path path = resolve(given.toAbsolutePath(), MOST_SYMLINKS);
      ControlClient node = MountedPath.nodeAbove(path).control();
      var request = new FileMessages.FindAbsentHolder(node.pathInMount(path));
      return Optional.ofNullable(node.ask(ControlCommand.ABSENT_HOLDER, request).host())
          .map(host -> new UnavailablePath(path.toString(), host));
    } catch (IOException | CommandException e) {
      failure.addSuppressed(e);
      return Optional.empty();
    }
  }

  /** As {@link Path#toRealPath}, but keeps the names that cannot be looked up. */
  private static Path resolve(Path absolute, int symlinksLeft) throws IOException {
    Path at = Path.of("/");
    int count = absolute.getNameCount();
    for (int i = 0; i < count; i++) {
      at = at.resolve(absolute.getName(i)).normalize();
      if (symlinksLeft > 0 && Files.isSymbolicLink(at)) {
        Path target = at.resolveSibling(Files.readSymbolicLink(at));
        return resolve(
            i + 1 == count ? target : target.resolve(absolute.subpath(i + 1, count)),
            symlinksLeft - 1);
      }
    }
    return at;
  }
}
