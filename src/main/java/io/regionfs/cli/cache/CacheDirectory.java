package io.regionfs.cli.cache;

import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.cli.lookup.MountedPath;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.metadata.Metadata;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.function.LongFunction;

/**
 * The top directory of a cache, as a command makes and removes it.
 *
 * @param disposable whether the directory goes with the cache
 */
record CacheDirectory(MountedPath top, boolean disposable) {
  static CacheDirectory of(Path directory) {
    return new CacheDirectory(MountedPath.ofDirectory(directory), true);
  }

  /** Makes a cache without files. */
  static CacheDirectory begin(Path directory, LongFunction<CacheMessages.Add> request)
      throws IOException {
    boolean made = !Files.exists(directory);
    if (made) {
      var _ = MountedPath.ofDirectory(directory.toAbsolutePath().getParent());
      // The mode of the directory limits that of the cache, which the umask is not meant to do.
      Files.setPosixFilePermissions(
          Files.createDirectory(directory), PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    MountedPath top = MountedPath.ofDirectory(directory);
    try {
      var _ = top.node().control().ask(ControlCommand.CACHE_ADD, request.apply(top.inode()));
    } catch (CommandException e) {
      if (made) {
        Files.delete(directory);
      }
      throw new CommandException(directory + " was not added: " + e.getMessage(), e);
    }
    return new CacheDirectory(top, made);
  }

  /** Whether the directory is the top of a cache in which programs may make files. */
  static boolean isWritable(Path directory) {
    return "1".equals(MountedPath.attribute(directory, Metadata.WRITABLE_CACHE));
  }

  /** Whether the directory's mount admits other users than its own. */
  static boolean admitsOtherUsers(Path real) {
    return MountTable.now().above(real).filter(one -> one.hasOption("allow_other")).isPresent();
  }

  void addOptions(List<String> excluded, boolean writable, boolean immutable) {
    if (writable || immutable || !excluded.isEmpty()) {
      var options =
          new CacheMessages.Options(top.inode(), excluded, writable, immutable ? true : null);
      var _ = top.node().control().ask(ControlCommand.CACHE_OPTIONS, options);
    }
  }

  /** Ends the cache. Returns false if its directory stays for files that programs have made. */
  boolean remove(PrintWriter err) throws IOException {
    CacheMessages.Remove remove = new CacheMessages.Remove(top.inode());
    for (int round = 0;
        !top.node().control().ask(ControlCommand.CACHE_REMOVE, remove).finished();
        round++) {
      if (round % 5 == 0) {
        err.println("still removing the files of " + top.path());
        err.flush();
      }
    }
    try {
      if (disposable) {
        Files.delete(top.path());
      }
      return true;
    } catch (DirectoryNotEmptyException e) {
      return false;
    }
  }
}
