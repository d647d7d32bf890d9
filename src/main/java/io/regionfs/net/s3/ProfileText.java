package io.regionfs.net.s3;

import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Rewrites a file of {@code ~/.aws} for the SDK's stricter parser. The AWS command line reads it
 * with Python's configparser: names have any case, a colon may stand for the equals sign, comments
 * and settings may be indented, and all sections inherit from {@code [DEFAULT]}.
 */
final class ProfileText {
  private static final Pattern SECTION = Pattern.compile("\\[([^]]+)].*");
  private static final Pattern TYPED =
      Pattern.compile("(profile|services|sso-session)\\s+([\"']?)(.+)\\2");
  private static final Pattern SETTING = Pattern.compile("([^=:]+?)\\s*[=:]\\s*(.*)");
  private static final Pattern NOT_IN_NAMES = Pattern.compile("[^\\w/.%@:+-]");

  /** Text from web pages has these. Python takes them for blanks, and Java does not. */
  private static final Pattern NO_BREAK_SPACE = Pattern.compile("[\\u00a0\\u2007\\u202f]");

  private static final Set<String> REFERENCES = Set.of("source_profile", "services", "sso_session");

  private ProfileText() {}

  /** The name under which the SDK knows a section. */
  static String sectionName(String name) {
    return NOT_IN_NAMES
        .matcher(name)
        .replaceAll(one -> "%" + Integer.toHexString(one.group().codePointAt(0)));
  }

  /**
   * @throws IllegalArgumentException with the number of a wrong line, whose text may be a secret
   */
  static String normalized(String text) {
    Map<String, Map<String, String>> sections =
        parse(NO_BREAK_SPACE.matcher(text.replace("\ufeff", "")).replaceAll(" "));
    Map<String, String> inherited = sections.getOrDefault("DEFAULT", Map.of());
    StringBuilder strict = new StringBuilder();
    sections.forEach((header, settings) -> {
      Matcher typed = TYPED.matcher(header);
      String name =
          typed.matches()
              ? typed.group(1) + " " + sectionName(typed.group(3))
              : sectionName(header);
      strict.append("[" + name + "]\n");
      inherited.forEach(settings::putIfAbsent);
      settings.forEach((key, value) -> strict.append(lineOf(key, value)));
    });
    return strict.toString();
  }

  private static String lineOf(String key, String value) {
    String strict =
        REFERENCES.contains(key) ? sectionName(value.replaceFirst("\\s+[#;].*", "")) : value;
    return (key.equals("aws_security_token") ? "aws_session_token" : key) + " = " + strict + "\n";
  }

  private static Map<String, Map<String, String>> parse(String text) {
    Map<String, Map<String, String>> sections = new LinkedHashMap<>();
    Map<String, String> section = null;
    String key = null;
    int keyIndent = 0;
    int number = 0;
    for (String line : text.lines().toList()) {
      number++;
      String content = line.strip();
      if (content.isEmpty() || content.startsWith("#") || content.startsWith(";")) {
        continue;
      }
      int indent = line.length() - line.stripLeading().length();
      Matcher header = SECTION.matcher(content);
      Matcher setting = SETTING.matcher(content);
      if (section != null && key != null && indent > keyIndent) {
        boolean nested = setting.matches() && section.getOrDefault(key, "").matches("(?s)(\n.*)?");
        section.merge(
            key,
            "\n  " + (nested ? keyOf(setting) + " = " + setting.group(2) : content),
            String::concat);
      } else if (header.matches()) {
        section = sections.computeIfAbsent(header.group(1).strip(), any -> new LinkedHashMap<>());
        key = null;
      } else if (section != null && setting.matches()) {
        key = keyOf(setting);
        keyIndent = indent;
        section.put(key, setting.group(2));
      } else {
        throw new IllegalArgumentException(
            "line " + number + " is no [section] and no setting of one");
      }
    }
    return sections;
  }

  private static String keyOf(Matcher setting) {
    return setting.group(1).toLowerCase(Locale.ROOT);
  }
}
