package io.regionfs.base.posix;

import java.nio.ByteBuffer;
import java.nio.CharBuffer;
import java.nio.charset.CharsetDecoder;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/**
 * Makes text of users safe to show in a terminal or a log. Any user of any host chooses names and
 * attribute values, and a terminal obeys escape sequences in them.
 *
 * <p>Control characters (C0, DEL, C1), line separators and invisible format characters, such as the
 * overrides of the writing direction, are written as the escapes of JSON. So a line of JSON keeps
 * its meaning, and escaping twice changes nothing.
 */
public final class TerminalText {
  /** Persian, Indic scripts and emoji are spelled with these two format characters. */
  private static final int NON_JOINER = 0x200c;

  private static final int JOINER = 0x200d;
  private static final HexFormat HEX = HexFormat.of();

  private TerminalText() {}

  /** The text as one line in which nothing is obeyed. */
  public static String escape(@Nullable Object value) {
    String text = String.valueOf(value);
    if (isPlain(text)) {
      return text;
    }
    StringBuilder shown = new StringBuilder();
    text.codePoints().forEach(character -> append(character, shown));
    return shown.toString();
  }

  /** As {@link #escape}, for a file's name. A byte that is no UTF-8 is shown as {@code \xff}. */
  public static String escapeBytes(byte[] bytes) {
    CharsetDecoder decoder = StandardCharsets.UTF_8.newDecoder();
    ByteBuffer in = ByteBuffer.wrap(bytes);
    CharBuffer text = CharBuffer.allocate(4 * bytes.length);
    while (decoder.decode(in, text, true).isError()) {
      text.put("\\x").put(HEX.toHexDigits(in.get()));
    }
    return escape(text.flip());
  }

  static boolean isPlain(String text) {
    return text.codePoints().allMatch(TerminalText::isShown);
  }

  static boolean isShown(int character) {
    return switch (Character.getType(character)) {
      case Character.CONTROL,
          Character.LINE_SEPARATOR,
          Character.PARAGRAPH_SEPARATOR,
          Character.SURROGATE ->
          false;
      case Character.FORMAT -> character == NON_JOINER || character == JOINER;
      default -> true;
    };
  }

  private static void append(int character, StringBuilder shown) {
    if (isShown(character)) {
      shown.appendCodePoint(character);
      return;
    }
    for (char unit : Character.toChars(character)) {
      shown.append(
          switch (unit) {
            case '\n' -> "\\n";
            case '\r' -> "\\r";
            case '\t' -> "\\t";
            default -> "\\u" + HEX.toHexDigits(unit);
          });
    }
  }
}
