package io.regionfs.cli.persist;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.SecureRandom;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * An archive that is being written. It has another name until it is complete and on the disk, so
 * that nobody takes half of it for the whole.
 */
final class ArchiveFile implements AutoCloseable {
  private final Path target;
  private final Path part;
  private final boolean overwrite;
  private final FileChannel channel;
  private final Thread removal = new Thread(this::remove, "regionfs-remove-part");

  private ArchiveFile(Path target, boolean overwrite) throws IOException {
    this.overwrite = overwrite;
    this.target = target;
    this.part =
        target.resolveSibling(
            "."
                + target.getFileName()
                + "."
                + Long.toUnsignedString(new SecureRandom().nextLong())
                + ".part");
    // Ctrl-C may come at any moment: the hook is there before the file, and waits for it.
    synchronized (this) {
      try {
        Runtime.getRuntime().addShutdownHook(removal);
      } catch (IllegalStateException e) {
        throw new CommandException("interrupted", e);
      }
      this.channel =
          FileChannel.open(
              part,
              Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
              PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
    }
  }

  /**
   * @throws CommandException if there is such a file and it is not to be replaced
   */
  static ArchiveFile create(Path given, boolean overwrite) throws IOException {
    Path target = Files.exists(given) ? given.toRealPath() : given.toAbsolutePath();
    Path name = target.getFileName();
    if (name == null || Files.isDirectory(target)) {
      throw new CommandException(given + " is a directory: name a file in it");
    }
    if (!overwrite && Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
      throw new CommandException(
          given + " is there already: give another name, or --overwrite to replace it");
    }
    return new ArchiveFile(target, overwrite);
  }

  FileChannel channel() {
    return channel;
  }

  /** The name that was asked for, without symbolic links. */
  Path target() {
    return target;
  }

  /** Where the bytes are until the archive is complete. */
  Path part() {
    return part;
  }

  /**
   * Gives the archive its name, and returns that. One that lacks files replaces no earlier archive,
   * which may be their only copy.
   */
  Path complete(boolean isWhole) throws IOException {
    channel.force(true);
    Path name =
        (overwrite && !isWhole && Files.exists(target))
            ? target.resolveSibling(target.getFileName() + ".regionfs-incomplete")
            : target;
    if (overwrite) {
      Files.move(part, name, StandardCopyOption.ATOMIC_MOVE);
    } else {
      Files.move(part, target); // fails if somebody has made such a file meanwhile
    }
    try (FileChannel directory =
        FileChannel.open(target.resolveSibling(""), StandardOpenOption.READ)) {
      directory.force(true);
    }
    return name;
  }

  private synchronized void remove() {
    @Nullable String failure = null;
    try {
      if (Files.exists(part)) {
        Files.deleteIfExists(part);
      }
    } catch (IOException e) {
      failure = DefaultDirectories.explain(e);
    }
    if (failure != null) {
      System.err.println("A part of an archive is left: " + failure);
    }
  }

  /** Removes the archive if it is not complete. */
  @Override
  public void close() throws IOException {
    channel.close();
    remove();
    try {
      Runtime.getRuntime().removeShutdownHook(removal);
    } catch (IllegalStateException e) {
      return; // it is at work
    }
  }
}
