package io.regionfs.posix;

import java.nio.charset.StandardCharsets;
import java.nio.file.Path;

/** Names and paths as system calls take them: any bytes, held in a string as ISO 8859-1. */
public final class NativeText {
  private NativeText() {}

  /** The bytes of a text in UTF-8. */
  public static String of(String text) {
    return new String(text.getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }

  /** The empty path is the working directory. */
  public static String of(Path path) {
    return of(path.toString().isEmpty() ? "." : path.toString());
  }

  /** For people. Bytes that are not UTF-8 are replaced. */
  public static String shown(String bytes) {
    return new String(bytes.getBytes(StandardCharsets.ISO_8859_1), StandardCharsets.UTF_8);
  }
}
