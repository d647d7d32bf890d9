package io.regionfs.daemon.state;

import io.regionfs.base.posix.DurableFiles;
import java.io.IOException;
import java.io.StringReader;
import java.io.StringWriter;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Properties;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads and writes the small files that say to whom a directory belongs. A file is replaced
 * atomically, and a checksum detects damage. Files of older versions have no checksum.
 */
final class PropertiesFile {
  private static final Logger LOG = LoggerFactory.getLogger(PropertiesFile.class);
  private static final String CHECK = "check";

  private PropertiesFile() {}

  /**
   * @param cure what to do if the file is damaged
   * @return null if there is no such file
   * @throws IOException if the file is damaged; the message names it and the cure
   */
  static @Nullable Properties read(Path file, String cure) throws IOException {
    Properties properties = new Properties();
    try {
      properties.load(new StringReader(Files.readString(file)));
    } catch (NoSuchFileException e) {
      LOG.debug("{} is not there", file, e);
      return null;
    } catch (CharacterCodingException | IllegalArgumentException e) {
      throw damaged(file, cure, e);
    }
    Object check = properties.remove(CHECK);
    if (check != null && !check.equals(checksum(properties))) {
      throw damaged(file, cure, new IOException("the checksum is wrong"));
    }
    return properties;
  }

  static IOException damaged(Path file, String cure, Exception cause) {
    return new IOException(file + " is damaged: " + cure, cause);
  }

  /** Writes the file and returns when it is on the disk. */
  static void write(Path file, Properties properties, String comment) throws IOException {
    Properties checked = new Properties();
    checked.setProperty(CHECK, checksum(properties));
    StringWriter text = new StringWriter();
    checked.store(text, comment); // the checksum comes first, so a truncated file has it, too
    properties.store(text, null);
    DurableFiles.replace(file, text.toString().getBytes(StandardCharsets.UTF_8), true);
  }

  private static String checksum(Properties properties) {
    CRC32C crc = new CRC32C();
    new TreeMap<>(properties)
        .forEach((key, value) ->
            crc.update((key + "\0" + value + "\0").getBytes(StandardCharsets.UTF_8)));
    return Long.toHexString(crc.getValue());
  }
}
