package io.regionfs.daemon.state;

import java.io.IOException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;

/**
 * Deletes the files that RegionFS itself has made, which it knows by their names. All other files
 * stay.
 */
final class KnownFiles {
  private final Predicate<Path> own;
  private final List<Path> left = new ArrayList<>();

  private KnownFiles(Predicate<Path> own) {
    this.own = own;
  }

  /**
   * @param own whether RegionFS has made the file at this path, relative to the directory
   * @return the other files, which stay
   */
  static List<Path> remove(Path directory, Predicate<Path> own) throws IOException {
    KnownFiles files = new KnownFiles(own);
    files.clear(directory, Path.of(""));
    return List.copyOf(files.left);
  }

  /** A symbolic link to a directory stays, because its owner may still need it. */
  private void clear(Path directory, Path relative) throws IOException {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      for (Path entry : entries) {
        Path name = relative.resolve(directory.relativize(entry));
        if (!own.test(name)) {
          left.add(entry);
        } else if (!Files.isDirectory(entry)) {
          Files.deleteIfExists(entry);
        } else {
          clear(entry, name);
          if (!Files.isSymbolicLink(entry)) {
            deleteIfEmpty(entry);
          }
        }
      }
    }
  }

  /** Returns whether the directory is gone. */
  static boolean deleteIfEmpty(Path directory) throws IOException {
    try {
      Files.deleteIfExists(directory);
      return true;
    } catch (DirectoryNotEmptyException e) {
      return false;
    }
  }
}
