package io.regionfs.daemon.state;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;
import org.jspecify.annotations.Nullable;

/**
 * What a node's state directory says of the image of its memory on a disk. Only the image with this
 * number has the present bytes of the node's files.
 *
 * @param directory where copies are
 * @param copy the number; 0: the memory has changed since the last copy
 */
record MemoryImageNote(Path directory, long copy) {
  static final String FILE = "disk-copy.properties";

  /** Null if there is none. */
  static @Nullable MemoryImageNote in(Path stateDirectory) throws IOException {
    Path file = stateDirectory.resolve(FILE);
    String cure = "if the files are not needed, remove it";
    Properties properties = PropertiesFile.read(file, cure);
    if (properties == null) {
      return null;
    }
    try {
      return new MemoryImageNote(
          Path.of(properties.getProperty("directory", "")),
          Long.parseUnsignedLong(properties.getProperty("copy", ""), 16));
    } catch (NumberFormatException e) {
      throw PropertiesFile.damaged(file, cure, e);
    }
  }

  /** Writes the note and returns when it is on the disk. */
  void write(Path stateDirectory) throws IOException {
    Properties properties = new Properties();
    properties.setProperty("directory", directory.toString());
    properties.setProperty("copy", Long.toHexString(copy));
    PropertiesFile.write(
        stateDirectory.resolve(FILE),
        properties,
        "The copy of the node's memory. With the number 0, it is too old to be used.");
  }

  /** Removes the note. It would not matter if it came back after a crash with the number 0. */
  void remove(Path stateDirectory) throws IOException {
    new MemoryImageNote(directory, 0).write(stateDirectory);
    Files.deleteIfExists(stateDirectory.resolve(FILE));
  }
}
