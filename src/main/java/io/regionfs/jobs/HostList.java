package io.regionfs.jobs;

import io.regionfs.base.model.UserInput;
import io.regionfs.base.posix.TextFiles;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Reads lists of hosts as Slurm and pdsh write them: {@code gpu[01-08,12],login}. A host that is
 * named twice counts once. What is wrong is an {@link IllegalArgumentException}.
 */
final class HostList {
  static final int MOST = 4096;

  /** ssh puts a name into the shell commands of its configuration, and takes -x for an option. */
  private static final Pattern NAME = Pattern.compile("([\\w.][\\w.@-]*@)?[\\w:][\\w.:%+-]{0,254}");

  private static final Pattern BRACKETS = Pattern.compile("\\[([^\\[\\]]*)]");
  private static final Pattern RANGE = Pattern.compile("(\\d{1,9})(?:-(\\d{1,9}))?");
  private static final Pattern COMMA_OUTSIDE_BRACKETS = Pattern.compile(",(?![^\\[]*])");

  private HostList() {}

  static List<String> parse(String text) {
    Set<String> hosts = new LinkedHashSet<>();
    add(text, hosts);
    return List.copyOf(hosts);
  }

  /** A list on each line. A comment begins with #. */
  static List<String> ofFile(byte[] content) {
    Set<String> hosts = new LinkedHashSet<>();
    List<String> lines = TextFiles.lines(content);
    for (int i = 0; i < lines.size(); i++) {
      try {
        add(lines.get(i).split("#", -1)[0], hosts);
      } catch (IllegalArgumentException e) {
        throw new IllegalArgumentException("line " + (i + 1) + ": " + e.getMessage(), e);
      }
    }
    return List.copyOf(hosts);
  }

  private static void add(String list, Set<String> hosts) {
    String entries = SlotCounts.removeFromList(UserInput.strip(list));
    for (String pattern : COMMA_OUTSIDE_BRACKETS.split(entries, -1)) {
      if (!UserInput.strip(pattern).isEmpty()) {
        expand(SlotCounts.removeFromEntry(UserInput.strip(pattern)), hosts);
      }
    }
  }

  private static void expand(String pattern, Set<String> hosts) {
    Matcher brackets = BRACKETS.matcher(pattern);
    if (brackets.find()) {
      for (String number : numbers(brackets.group(1))) {
        expand(
            pattern.substring(0, brackets.start()) + number + pattern.substring(brackets.end()),
            hosts);
      }
    } else if (!NAME.matcher(pattern).matches()) {
      throw new IllegalArgumentException(
          "'%s' is not a host name: write [USER@]NAME of letters, digits and ._-, and separate names by commas"
              .formatted(pattern));
    } else if (hosts.add(pattern) && hosts.size() > MOST) {
      throw tooMany();
    }
  }

  /** The first number of a range says how many digits all have at least. */
  private static List<String> numbers(String ranges) {
    List<String> numbers = new ArrayList<>();
    for (String text : ranges.split(",", -1)) {
      Matcher range = RANGE.matcher(UserInput.strip(text));
      if (!range.matches()) {
        throw new IllegalArgumentException("[" + ranges + "] is not a range such as [01-08,12]");
      }
      int first = Integer.parseInt(range.group(1));
      int last = range.group(2) == null ? first : Integer.parseInt(range.group(2));
      if (last < first) {
        throw new IllegalArgumentException(
            "[" + text + "] runs backwards: put the lower number first");
      }
      if (last - first >= MOST) {
        throw tooMany();
      }
      for (int number = first; number <= last; number++) {
        String digits = Integer.toString(number);
        numbers.add("0".repeat(Math.max(0, range.group(1).length() - digits.length())) + digits);
      }
    }
    return numbers;
  }

  private static IllegalArgumentException tooMany() {
    return new IllegalArgumentException("more than " + MOST + " hosts: check the ranges");
  }
}
