package io.regionfs.daemon.state;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Properties;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a mount without {@code --meta} leaves when it ends while it has files: the names in the
 * state directory and the bytes in the memory directory. A note in the state directory records how
 * much it is.
 *
 * @param inodes files, directories and symlinks, without the root
 * @param bytes the memory of the files
 * @param memory the memory directory
 */
public record KeptFiles(long inodes, long bytes, Path memory) {
  /** The subdirectory for the names and all other data of the mount's metadata service. */
  public static final String METADATA = "metadata";

  static final String NOTE = "kept.properties";
  private static final Logger LOG = LoggerFactory.getLogger(KeptFiles.class);

  /**
   * Writes the note. A mount writes it when it ends with files; the next one deletes it when it
   * starts.
   */
  public void note(Path stateDirectory) throws IOException {
    Properties properties = new Properties();
    properties.setProperty("inodes", Long.toString(inodes));
    properties.setProperty("bytes", Long.toString(bytes));
    properties.setProperty("memory", memory.toString());
    PropertiesFile.write(
        stateDirectory.resolve(NOTE),
        properties,
        "What the mount left; 'regionfs umount --discard' frees it.");
  }

  /** Writes a note for a mount that was killed. Only the memory directory is known then. */
  public static void noteOfKilled(Path stateDirectory, Path memory) throws IOException {
    new KeptFiles(0, 0, memory).note(stateDirectory);
  }

  public static void forgetNote(Path stateDirectory) throws IOException {
    Files.deleteIfExists(stateDirectory.resolve(NOTE));
  }

  /**
   * Reads the note. Empty if the mount left nothing, or if it was killed and there is no note yet.
   */
  public static Optional<KeptFiles> in(Path stateDirectory) {
    Path file = stateDirectory.resolve(NOTE);
    try {
      Properties properties = PropertiesFile.read(file, "it is not needed");
      return properties == null
          ? Optional.empty()
          : Optional.of(
              new KeptFiles(
                  Long.parseLong(properties.getProperty("inodes", "")),
                  Long.parseLong(properties.getProperty("bytes", "")),
                  Path.of(properties.getProperty("memory", ""))));
    } catch (IOException | IllegalArgumentException e) {
      LOG.warn("Nothing is known of what {} keeps: {}", stateDirectory, e.getMessage());
      return Optional.empty(); // the node's identity also has the memory directory
    }
  }

  /** Describes the files, for display. */
  public String text() {
    return "kept "
        + CountFormat.files(inodes)
        + ", "
        + SizeFormat.format(bytes)
        + " of memory in "
        + memory;
  }
}
