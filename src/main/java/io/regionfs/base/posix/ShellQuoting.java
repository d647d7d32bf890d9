package io.regionfs.base.posix;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.stream.Collectors;

/** Quotes commands so that people can copy them into a shell. */
public final class ShellQuoting {
  private ShellQuoting() {}

  /** The words as one command line, each quoted if it has to be. */
  public static String command(Object... words) {
    return Arrays.stream(words).map(ShellQuoting::quote).collect(Collectors.joining(" "));
  }

  /** One word, in single quotes if a shell would not take it literally. */
  public static String quote(Object word) {
    String text = word.toString();
    if (!TerminalText.isPlain(text)) {
      return withEscapes(text);
    }
    return text.matches("[A-Za-z0-9_@%+=:,./-]+") ? text : "'" + text.replace("'", "'\\''") + "'";
  }

  /** The form {@code $'...'} of POSIX.1-2024, which names control characters by their bytes. */
  private static String withEscapes(String text) {
    StringBuilder word = new StringBuilder("$'");
    for (int character : text.codePoints().toArray()) {
      if (TerminalText.isShown(character) && character != '\'' && character != '\\') {
        word.appendCodePoint(character);
      } else {
        for (byte b : Character.toString(character).getBytes(StandardCharsets.UTF_8)) {
          word.append("\\%03o".formatted(b & 0xff));
        }
      }
    }
    return word.append('\'').toString();
  }
}
