package io.regionfs.base.posix;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Names and paths as system calls take them: any bytes, held in a string as ISO 8859-1. */
public final class RawNames {
  private RawNames() {}

  /** The bytes of a text in UTF-8. */
  public static String of(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }

  /** The empty path is the working directory. */
  public static String of(Path path) {
    return of(path.toString().isEmpty() ? "." : path.toString());
  }

  /**
   * The bytes of the words with which the command line of this process ends. Java has replaced
   * those that are not UTF-8. Words from elsewhere are taken as UTF-8.
   */
  public static List<String> ofLastArguments(List<String> words) throws IOException {
    String line = Files.readString(Path.of("/proc/self/cmdline"), StandardCharsets.ISO_8859_1);
    List<String> given = List.of(line.split("\0", -1)); // the last is empty
    List<String> last =
        given.subList(Math.max(0, given.size() - 1 - words.size()), given.size() - 1);
    return last.stream().map(RawNames::shown).toList().equals(words)
        ? last
        : words.stream().map(RawNames::of).toList();
  }

  /** Whether Java may have replaced bytes when it read this text. */
  public static boolean hasReplacedBytes(String text) {
    return text.indexOf(0xfffd) >= 0;
  }

  /** For people. Bytes that are not UTF-8 are replaced. */
  public static String shown(String bytes) {
    return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
  }
}
