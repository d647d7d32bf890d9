package io.regionfs.cli.cache;

import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.CommandHints;
import io.regionfs.metadata.Metadata;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Optional;

/**
 * The symbolic links that a command meets. A model of the Hugging Face hub is a directory of
 * nothing else, and "0 files" would be no success. Links are resolved in this process, so with the
 * user's rights.
 */
final class LinkedFiles {
  private final MountTable mounts = MountTable.now();
  private boolean anySealed;
  private String complaint = "";

  /** Empty unless the link leads to a sealed file in its own mount. */
  Optional<Path> sealedTarget(Path link) {
    Optional<Path> file =
        fileOf(link).filter(real -> mounts.above(real).equals(mounts.above(link)));
    if (file.isPresent()
        && ("1".equals(MountedPath.attribute(file.get(), Metadata.SEALED))
            || MountedPath.cacheAbove(file.get(), mounts).isPresent())) {
      anySealed = true;
      return file;
    }
    if (complaint.isEmpty() && !Files.isDirectory(link)) {
      complaint =
          link
              + file.map(real ->
                      " leads to a file that is not sealed: run "
                          + CommandHints.command("seal", Objects.requireNonNull(real.getParent())))
                  .orElse(
                      " leads to no file of this mount: copy the files themselves, with 'cp -rL'");
    }
    return Optional.empty();
  }

  Optional<Path> sealedTarget(String link) {
    try {
      return sealedTarget(Path.of(link));
    } catch (InvalidPathException e) {
      return Optional.empty(); // the locale has no such name
    }
  }

  /** The directory of its own mount to which the link leads, if there is one. */
  Optional<Path> directoryTarget(String name) {
    try {
      Path link = Path.of(name);
      Path real = link.toRealPath();
      if (!Files.isDirectory(real)) {
        return Optional.empty();
      }
      if (mounts.above(real).equals(mounts.above(link))) {
        return Optional.of(real);
      }
      if (complaint.isEmpty()) {
        complaint = link + " leads out of this mount: copy the files themselves, with 'cp -rL'";
      }
      return Optional.empty();
    } catch (IOException | InvalidPathException e) {
      return Optional.empty(); // as for a link to a file, which sealedTarget complains of
    }
  }

  /** For a command that has found no regular file. */
  void requireSealedTarget() {
    if (!anySealed && !complaint.isEmpty()) {
      throw new CommandException(
          TerminalText.escape("there are only symbolic links, and " + complaint));
    }
  }

  private static Optional<Path> fileOf(Path link) {
    try {
      return Optional.of(link.toRealPath()).filter(Files::isRegularFile);
    } catch (IOException e) {
      return Optional.empty();
    }
  }
}
