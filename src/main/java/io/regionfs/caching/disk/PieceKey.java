package io.regionfs.caching.disk;

import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.regex.Pattern;

/**
 * Names a piece for all clusters and jobs. The version is no part of the file's name, so a new
 * version replaces the old one.
 *
 * @param origin with the user who reads it
 */
public record PieceKey(String origin, String path, int piece, String version) {
  /** The mark of all files that RegionFS may delete. A file that is being written has a suffix. */
  static final Pattern FILE_NAME =
      Pattern.compile("[0-9a-f]{8}-[0-9a-f]{32}\\.regionfs(\\.[0-9a-f]+)?");

  static final int DIGEST_BYTES = 32;

  static boolean isTemporary(String file) {
    return !file.endsWith(".regionfs");
  }

  /** What the names of all pieces of the origin begin with. */
  String prefix() {
    return HexFormat.of().formatHex(digest(origin), 0, 4);
  }

  /** From the top of the {@link DiskDirectory}: the number of a subdirectory, and a name. */
  String file() {
    String name = HexFormat.of().formatHex(digest(origin + "\0" + path + "\0" + piece), 0, 16);
    return name.substring(0, 2) + "/" + prefix() + "-" + name + ".regionfs";
  }

  byte[] digest() {
    return digest(origin + "\0" + path + "\0" + piece + "\0" + version);
  }

  private static byte[] digest(String text) {
    try {
      return MessageDigest.getInstance("SHA-256").digest(text.getBytes(StandardCharsets.UTF_8));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError("every JVM has SHA-256", e);
    }
  }
}
