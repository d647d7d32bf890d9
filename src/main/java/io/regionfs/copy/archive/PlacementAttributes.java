package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Attributes that say on which hosts the bytes of files are, and how they travel. RegionFS does not
 * list them. What is made in a directory follows the directory's.
 *
 * <p>The stripes of a file cannot be set, so an archive does not have them as an extended
 * attribute, which other programs would try to set. It has a comment in the file's extended header,
 * such as {@code regionfs.stripe=3x64K}, or {@code regionfs.stripe=none} for an unstriped file in a
 * directory with stripes. A file without the comment follows its directory.
 */
final class PlacementAttributes {
  static final String PREFIX = "user.regionfs.";
  static final String HOME = "user.regionfs.home";
  static final String REPLICAS = "user.regionfs.replicas";
  static final String STRIPE = "user.regionfs.stripe";
  static final String WORD = "user.regionfs.word";
  static final String WRITE_BEHIND = "user.regionfs.writebehind";

  /**
   * It is set after a directory is filled, so that only files that were sealed are sealed again.
   */
  private static final String SEALED = "user.regionfs.sealed";

  static final String NO_STRIPES = "none";

  private static final String COMMENT = "comment";
  private static final String STRIPE_COMMENT = "regionfs.stripe=";
  private static final Pattern KIBIBYTES = Pattern.compile("(\\d+x)(\\d{1,9})K");

  private static final List<String> OF_DIRECTORIES =
      List.of(HOME, REPLICAS, STRIPE, WORD, WRITE_BEHIND);

  /** A file inherits these from its directory, and can have other values. */
  static final List<String> INHERITED_BY_FILES = List.of(REPLICAS, WORD, WRITE_BEHIND);

  private PlacementAttributes() {}

  /** Those that can be set. */
  static List<String> of(FileStat stat) {
    if (stat.isDirectory()) {
      return Stream.concat(OF_DIRECTORIES.stream(), Stream.of(SEALED)).toList();
    }
    return stat.isFile() ? List.of(REPLICAS, WORD, WRITE_BEHIND, SEALED) : List.of();
  }

  static List<String> ofDirectories() {
    return OF_DIRECTORIES;
  }

  /** The stripes of a file, as a directory asks for them. Null if it has none. */
  static @Nullable String stripesOf(int directory, String path) throws SystemCallException {
    byte[] value = AtSyscalls.xattr(directory, path, STRIPE);
    return value == null ? null : asWish(new String(value, StandardCharsets.ISO_8859_1));
  }

  /** A file gives the length of its stripes in KiB, with more digits than a directory accepts. */
  static String asWish(String stripesOfFile) {
    Matcher parts = KIBIBYTES.matcher(stripesOfFile);
    int kibibytes = parts.matches() ? Integer.parseInt(parts.group(2)) : 1;
    return kibibytes % 1024 == 0 ? parts.group(1) + kibibytes / 1024 + "M" : stripesOfFile;
  }

  static void writeStripes(@Nullable String stripes, PaxRecords pax) {
    if (stripes != null) {
      pax.put(COMMENT, STRIPE_COMMENT + stripes);
    }
  }

  static @Nullable String readStripes(PaxRecords pax) {
    String comment = pax.text(COMMENT);
    return comment != null && comment.startsWith(STRIPE_COMMENT)
        ? comment.substring(STRIPE_COMMENT.length())
        : null;
  }
}
