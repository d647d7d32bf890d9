package io.regionfs.base.posix;

import java.nio.charset.StandardCharsets;
import java.util.List;

/** Decodes files that people write, with whatever editor. */
public final class TextFiles {
  private TextFiles() {}

  /**
   * The lines, which may end in LF, CRLF or CR. PowerShell writes UTF-16 with a byte order mark,
   * other programs UTF-8 with or without one. What is neither becomes U+FFFD.
   */
  public static List<String> lines(byte[] content) {
    boolean wide =
        content.length > 1
            && ((content[0] == (byte) 0xff && content[1] == (byte) 0xfe)
                || (content[0] == (byte) 0xfe && content[1] == (byte) 0xff));
    String text = new String(content, wide ? StandardCharsets.UTF_16 : StandardCharsets.UTF_8);
    return (text.startsWith("\ufeff") ? text.substring(1) : text).lines().toList();
  }
}
