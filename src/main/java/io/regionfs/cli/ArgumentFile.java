package io.regionfs.cli;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.TextFiles;
import io.regionfs.daemon.state.DefaultDirectories;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads {@code @FILE}, a file of arguments, as the systemd units give it to {@code mount} and
 * {@code meta}.
 *
 * <p>Words are split as a shell splits them, but nothing is expanded. Quotes may begin within a
 * word. A comment begins with a word that begins with #. Within quotes, a backslash escapes only
 * quotes and itself; outside, what a shell would not take literally. At the end of a line it is
 * ignored. What is wrong is an {@link IllegalArgumentException} that names the line.
 */
final class ArgumentFile {
  private static final int MOST_BYTES = 1 << 20;
  private static final String TYPOGRAPHIC_QUOTES = "“”„‘’«»";
  private static final String ESCAPED = " \t\"'#$&()*;<>?[]`{|}!";
  private static final char NOT_DECODED = 0xfffd;

  private final List<String> words = new ArrayList<>();

  private ArgumentFile() {}

  /** The words of a line; the first line has the number 1. */
  record Line(Path file, int number, List<String> words) {
    String place() {
      return "line " + number + " of " + file;
    }
  }

  /** The lines that have words. */
  static List<Line> read(Path file) {
    byte[] content;
    try (InputStream in = Files.newInputStream(file)) {
      content = in.readNBytes(MOST_BYTES + 1);
    } catch (IOException e) {
      throw new IllegalArgumentException(
          "cannot read the arguments in " + file + ": " + DefaultDirectories.reason(e), e);
    }
    if (content.length > MOST_BYTES) {
      throw new IllegalArgumentException(file + " is too large for a file of arguments");
    }
    ArgumentFile parsed = new ArgumentFile();
    List<String> lines = TextFiles.lines(content);
    List<Line> found = new ArrayList<>();
    for (int i = 0; i < lines.size(); i++) {
      int before = parsed.words.size();
      try {
        parsed.addLine(UserInput.strip(lines.get(i)));
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException(
            "line " + (i + 1) + " of " + file + " " + e.getMessage(), e);
      }
      List<String> added = List.copyOf(parsed.words.subList(before, parsed.words.size()));
      if (!added.isEmpty()) {
        found.add(new Line(file, i + 1, added));
      }
    }
    return found;
  }

  private void addLine(String line) {
    if (line.indexOf(0) >= 0) {
      throw notText();
    }
    int at = 0;
    while (at < line.length() && line.charAt(at) != '#') {
      boolean assigns = line.charAt(at) == '=' && lastWord().matches("--[a-z-]+");
      at = assigns || separates(line, at) ? at + 1 : addWord(line, at);
    }
  }

  private static boolean separates(String line, int at) {
    return UserInput.isBlank(line.charAt(at))
        || (at == line.length() - 1 && line.charAt(at) == '\\');
  }

  /** Returns where the word ends. */
  private int addWord(String line, int start) {
    // In a list of mount options, double quotes keep the commas of a value: GenericMountOptions
    // needs them.
    boolean isList = lastWord().equals("-o") || line.startsWith("-o", start);
    StringBuilder word = new StringBuilder();
    int at = start;
    while (at < line.length() && !separates(line, at)) {
      char c = line.charAt(at);
      boolean beginsValue = at == start || line.charAt(at - 1) == '=';
      if (c == '"' || c == '\'') {
        boolean kept = isList && at > start && beginsValue && !word.toString().equals("-o=");
        String quote = kept ? "\"" : "";
        at = addQuoted(line, at, word.append(quote));
        word.append(quote);
      } else if (c == '\\' && ESCAPED.indexOf(line.charAt(at + 1)) >= 0) {
        word.append(line.charAt(at + 1));
        at += 2;
      } else if (beginsValue && TYPOGRAPHIC_QUOTES.indexOf(c) >= 0) {
        throw new IllegalArgumentException("has the typographic quote " + c + ": write \" instead");
      } else {
        word.append(c);
        at++;
      }
    }
    if (word.toString().indexOf(NOT_DECODED) >= 0) {
      throw notText();
    }
    words.add(word.toString());
    return at;
  }

  /** Returns the place after the closing quote. */
  private static int addQuoted(String line, int start, StringBuilder word) {
    char quote = line.charAt(start);
    int at = start + 1;
    while (at < line.length() && line.charAt(at) != quote) {
      if (line.charAt(at) == '\\'
          && at + 1 < line.length()
          && "\\\"'".indexOf(line.charAt(at + 1)) >= 0) {
        at++;
      }
      word.append(line.charAt(at++));
    }
    if (at == line.length()) {
      throw new IllegalArgumentException("has a quote " + quote + " that is not closed");
    }
    return at + 1;
  }

  private String lastWord() {
    return words.isEmpty() ? "" : words.getLast();
  }

  private static IllegalArgumentException notText() {
    return new IllegalArgumentException("is not UTF-8: save the file in that encoding");
  }
}
