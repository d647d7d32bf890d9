package io.regionfs.client.nio;

import java.nio.file.PathMatcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * Translates glob patterns into regular expressions. The syntax is that of {@link
 * java.nio.file.FileSystem#getPathMatcher}.
 */
final class GlobPattern {
  private static final String REGEX_META = ".^$+{[]|()";
  private static final String GLOB_META = "\\*?[{";

  private final String glob;
  private final StringBuilder regex = new StringBuilder("^");
  private int at;
  private boolean inGroup;

  private GlobPattern(String glob) {
    this.glob = glob;
  }

  /**
   * @param text "glob:PATTERN" or "regex:PATTERN"
   */
  static PathMatcher matcher(String text) {
    int colon = text.indexOf(':');
    if (colon <= 0) {
      throw new IllegalArgumentException("'" + text + "' has no syntax before a colon");
    }
    String syntax = text.substring(0, colon);
    String pattern = text.substring(colon + 1);
    Pattern compiled;
    if (syntax.equalsIgnoreCase("glob")) {
      compiled = Pattern.compile(new GlobPattern(pattern).translate(), Pattern.DOTALL);
    } else if (syntax.equalsIgnoreCase("regex")) {
      compiled = Pattern.compile(pattern);
    } else {
      throw new UnsupportedOperationException("Syntax '" + syntax + "' not recognized");
    }
    return path -> compiled.matcher(path.toString()).matches();
  }

  private PatternSyntaxException error(String what) {
    return new PatternSyntaxException(what, glob, Math.min(at, glob.length()) - 1);
  }

  private String translate() {
    while (at < glob.length()) {
      char c = glob.charAt(at++);
      switch (c) {
        case '\\' -> escaped();
        case '[' -> brackets();
        case '{' -> {
          if (inGroup) {
            throw error("Cannot nest groups");
          }
          inGroup = true;
          regex.append("(?:(?:");
        }
        case '}' -> {
          regex.append(inGroup ? "))" : "\\}");
          inGroup = false;
        }
        case ',' -> regex.append(inGroup ? ")|(?:" : ",");
        case '*' -> {
          if (at < glob.length() && glob.charAt(at) == '*') {
            at++;
            regex.append(".*");
          } else {
            regex.append("[^/]*");
          }
        }
        case '?' -> regex.append("[^/]");
        default -> literal(c);
      }
    }
    if (inGroup) {
      throw error("Missing '}");
    }
    return regex.append('$').toString();
  }

  private void literal(char c) {
    if (REGEX_META.indexOf(c) >= 0 || GLOB_META.indexOf(c) >= 0 || c == '}') {
      regex.append('\\');
    }
    regex.append(c);
  }

  private void escaped() {
    if (at == glob.length()) {
      throw error("No character to escape");
    }
    literal(glob.charAt(at++));
  }

  /** A character of a set. It never matches a slash. */
  private void brackets() {
    regex.append("[[^/]&&[");
    if (at < glob.length() && glob.charAt(at) == '^') {
      regex.append("\\^");
      at++;
    } else {
      if (at < glob.length() && glob.charAt(at) == '!') {
        regex.append('^');
        at++;
      }
      if (at < glob.length() && glob.charAt(at) == '-') {
        regex.append('-');
        at++;
      }
    }
    char last = 0;
    boolean hasRangeStart = false;
    while (at < glob.length() && glob.charAt(at) != ']') {
      char c = glob.charAt(at++);
      if (c == '/') {
        throw error("Explicit 'name separator' in class");
      }
      if (c == '\\' || c == '[' || (c == '&' && at < glob.length() && glob.charAt(at) == '&')) {
        regex.append('\\');
      }
      regex.append(c);
      if (c == '-') {
        if (!hasRangeStart) {
          throw error("Invalid range");
        }
        if (at == glob.length() || glob.charAt(at) == ']') {
          break;
        }
        char end = glob.charAt(at++);
        if (end < last) {
          throw error("Invalid range");
        }
        regex.append(end);
        hasRangeStart = false;
      } else {
        hasRangeStart = true;
        last = c;
      }
    }
    if (at == glob.length()) {
      throw error("Missing ']");
    }
    at++;
    regex.append("]]");
  }
}
