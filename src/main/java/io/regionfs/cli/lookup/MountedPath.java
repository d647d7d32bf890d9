package io.regionfs.cli.lookup;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.TreeWalk;
import io.regionfs.daemon.admin.UnavailablePath;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.metadata.Metadata;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A file or directory in a mount of this user or of root.
 *
 * @param node of the mount
 * @param path without symbolic links
 */
public record MountedPath(RunningMounts.Entry node, Path path) {
  /**
   * @throws CommandException if there is no such file, or it is elsewhere
   */
  public static MountedPath of(Path given) {
    try {
      Path real = UnavailablePathCheck.currentRealPath(given);
      return new MountedPath(nodeAbove(real), real);
    } catch (IOException e) {
      throw failure(given, e);
    }
  }

  public static RunningMounts.Entry nodeAbove(Path real) {
    return MountedNodes.ofThisUser().above(real).orElseGet(() -> RootsMounts.above(real));
  }

  private static CommandException failure(Path path, IOException e) {
    return new CommandException(
        UnavailablePathCheck.causeOf(path, e)
            .map(blocked -> blocked.text() + ": " + UnavailablePath.CURE)
            .orElse(path + ": " + DefaultDirectories.reason(e)),
        e);
  }

  /** The given path; for null, the root of the only mount. */
  public static Path orOnlyMount(@Nullable Path given) {
    return given == null ? ChosenMount.of(null).mountPoint() : given;
  }

  /**
   * @param given the directory; null: the root of the only mount
   * @throws CommandException also if it is no directory
   */
  public static MountedPath ofDirectory(@Nullable Path given) {
    MountedPath found = of(orOnlyMount(given));
    try {
      if (!Files.readAttributes(found.path, BasicFileAttributes.class).isDirectory()) {
        throw new CommandException(found.path + " is not a directory");
      }
    } catch (IOException e) {
      throw failure(found.path, e);
    }
    return found;
  }

  /** Null if the path has no such attribute, or this user may not read it. */
  public static @Nullable String attribute(Path path, String name) {
    try {
      byte[] value =
          AtSyscalls.xattr(AtSyscalls.AT_FDCWD, RawNames.of(path.toString()), "user." + name);
      return value == null ? null : new String(value, StandardCharsets.UTF_8);
    } catch (SystemCallException e) {
      return null;
    }
  }

  /** The top of the cache that has this real path. Files there are sealed without the attribute. */
  public static Optional<Path> cacheAbove(Path path, MountTable mounts) {
    return Stream.iterate(
            path, at -> !mounts.contains(at), at -> Objects.requireNonNull(at.getParent()))
        .filter(at -> attribute(at, Metadata.CACHE) != null)
        .findFirst();
  }

  public TreeWalk tree() {
    return new TreeWalk(node.control(), path, this::inode);
  }

  /**
   * The number of the inode. The metadata service may not know a new directory yet, so this waits
   * until it does.
   */
  public long inode() {
    try {
      if (Files.isDirectory(path)) {
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
          channel.force(true);
        }
      }
      String own = attribute(path, Metadata.INODE);
      return own != null
          ? Long.parseLong(own)
          : ((Number) Files.getAttribute(path, "unix:ino")).longValue();
    } catch (IOException e) {
      throw failure(path, e);
    }
  }
}
