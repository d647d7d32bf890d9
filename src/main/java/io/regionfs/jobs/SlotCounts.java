package io.regionfs.jobs;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Removes from a list of hosts what MPI and batch systems write beside the names. A host gets one
 * mount, however many processes it runs.
 */
final class SlotCounts {
  /** Open MPI's rank file: {@code rank 0=a slot=1}. */
  private static final Pattern RANK = Pattern.compile("^rank\\h+\\d+\\h*=\\h*");

  /** Grid Engine: {@code a 4 all.q@a UNDEFINED}. */
  private static final Pattern QUEUE = Pattern.compile("\\h+\\d+\\h+\\S+@\\S+\\h+(?!\\d+$)\\S+$");

  /** {@code a slots=4}. Other values than counts may have commas: {@code binding=user:0,1}. */
  private static final Pattern SETTING =
      Pattern.compile(
          "\\h+(?:(?:(?:max[-_])?slots|count|cpu|\\w*port)\\h*=\\h*\\d+|(?!user(?:name)?\\b)[\\w-]+\\h*=\\h*\\S*)",
          Pattern.CASE_INSENSITIVE);

  /** The settings of MPI and Ansible that say where or as whom ssh logs in. */
  private static final Pattern LOGIN =
      Pattern.compile(
          "\\h((?:ansible_)?(?:ssh_)?(port|host(?:name)?|private_key_file|(?:common_|extra_)?args)\\h*=\\h*([^\\s,]*))",
          Pattern.CASE_INSENSITIVE);

  private static final Pattern ANSIBLE_USER =
      Pattern.compile("(?<=\\h)ansible_(?:ssh_)?(?=user\\h*=)", Pattern.CASE_INSENSITIVE);

  /** LSF: {@code a 4 b 4}. */
  private static final Pattern COLUMN = Pattern.compile("\\h+\\d+(?:\\h+|$)");

  private static final Pattern COLUMNS = Pattern.compile("(?:\\S+" + COLUMN + ")++");

  private static final Pattern USER =
      Pattern.compile("(\\S+)\\h+user(?:name)?\\h*=\\h*(\\S+)", Pattern.CASE_INSENSITIVE);

  /** {@code a:4}, {@code a:*}, {@code a:4:mlx5_0}, {@code a*4}, {@code 4*a} and {@code a 4}. */
  private static final Pattern COUNTED =
      Pattern.compile(
          "(?:\\d+\\*)?([^:*]+?)(?:\\h*:\\h*(?:\\d+|\\*|auto)(?::[^:\\s]+){0,2}|\\*\\d+|\\h+\\d+)?");

  /** An IPv6 address needs brackets before a count. */
  private static final Pattern IN_BRACKETS =
      Pattern.compile("([^\\[]*@|)\\[([^\\]]*:[^\\]]*)](?::\\d+)?");

  private SlotCounts() {}

  /** Afterwards, each comma outside brackets separates two entries. */
  static String removeFromList(String list) {
    refuseLoginSettings(list);
    String rest = RANK.matcher(list).replaceFirst("");
    rest = ANSIBLE_USER.matcher(rest).replaceAll("");
    rest = QUEUE.matcher(rest).replaceFirst("");
    rest = SETTING.matcher(rest).replaceAll("");
    return COLUMNS.matcher(rest).matches() ? COLUMN.matcher(rest).replaceAll(",") : rest;
  }

  /** Without such a setting, ssh could log in to another machine than the user means. */
  private static void refuseLoginSettings(String list) {
    for (Matcher setting = LOGIN.matcher(list); setting.find(); ) {
      String value = setting.group(3);
      String line =
          switch (setting.group(2).toLowerCase(Locale.ROOT)) {
            case "port" -> "'Port " + value + "'";
            case "host", "hostname" -> "'HostName " + value + "'";
            case "private_key_file" -> "'IdentityFile " + value + "'";
            default -> "these options";
          };
      if (!line.equals("'Port 22'")) {
        throw new IllegalArgumentException(
            "'%s' has no effect in a host list: remove it, and give the host %s in ~/.ssh/config or the file of --ssh-config"
                .formatted(setting.group(1), line));
      }
    }
  }

  /** Returns [USER@]NAME, in which ranges are not expanded. */
  static String removeFromEntry(String entry) {
    Matcher user = USER.matcher(entry);
    if (user.matches()) {
      return user.group(2) + "@" + removeFromEntry(user.group(1));
    }
    Matcher address = IN_BRACKETS.matcher(entry);
    if (address.matches() && address.group(2).split(":", -1).length > 2) {
      return address.group(1) + address.group(2);
    }
    Matcher counted = COUNTED.matcher(entry);
    return counted.matches() ? counted.group(1) : entry;
  }
}
