package io.regionfs.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.cli.Main;
import io.regionfs.cli.up.RunCommand;
import io.regionfs.daemon.options.GenericMountOptions;
import io.regionfs.daemon.options.MountFlags;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/**
 * Each option in the manual exists on the command that it is given for: a command of the program or
 * a script of the project, in a block or in inline code. Words after {@code -o} are mount options.
 */
class ManualOptionsTest {
  private static final Pattern CODE = Pattern.compile("(?s)```[^\\n]*\\n(.*?)```|`([^`]+)`");
  private static final Pattern COMMENT = Pattern.compile("(?m)(^|\\h)#.*");
  private static final Pattern END_OF_COMMAND = Pattern.compile("[\\n;()]|\\h(\\|+|&+|--)\\h");
  private static final Pattern OPTION = Pattern.compile("(--[a-z][\\w-]*|-\\w+)(=.*)?");
  private static final Pattern SCRIPT = Pattern.compile("scripts/[\\w-]+");

  /** A script writes these. They name parts of the benchmark, such as "persist", like commands. */
  private static final Pattern FIGURES =
      Pattern.compile("(?s)<!-- figures:.*?<!-- end of figures -->");

  /** Without "regionfs" in front, their short options may be those of the system's commands. */
  private static final Set<String> AMBIGUOUS = Set.of("mount", "umount", "find", "du", "top");

  private static final CommandLine PROGRAM = Main.commandLine(new String[0]);

  @Test
  void eachOptionExistsOnItsCommand() throws IOException {
    List<String> wrong = new ArrayList<>();
    for (Path page : pages()) {
      unknownOptions(Files.readString(page)).forEach(one -> wrong.add(page + ": " + one));
    }
    assertThat(wrong).isEmpty();
  }

  @Test
  void findsOptionsThatAreGivenToTheWrongCommand() throws IOException {
    String page =
        """
        Give `run --marker FILE`, `cache list
        --share`, `find --gone`, `-o nocash` or `scripts/test --everything`.
        ```sh
        exec regionfs run /tmp/job --memory=1G \\
          -o replicas=2,copies=2 --every 1m -- ./train
        ssh gpu01 scripts/regionfs umount -x /mnt && regionfs meta status --undo
        ```
        """;
    assertThat(unknownOptions(page))
        .containsExactly(
            "regionfs run --marker",
            "regionfs cache list --share",
            "regionfs find --gone",
            "-o nocash",
            "scripts/test --everything",
            "-o copies=2",
            "regionfs run --every",
            "regionfs umount -x",
            "regionfs meta status --undo");
  }

  @Test
  void leavesTheOptionsOfOtherProgramsAlone() throws IOException {
    String page =
        """
        Use `sbatch --no-kill`, `du -sh` and `regionfs mount -o timeout=SECONDS,memory=1G`.
        ```
        regionfs run /tmp/job --grace 5m python train.py --epochs 3   # not --every
        regionfs find --lost /mnt | xargs --null rm
        helm uninstall regionfs -n regionfs --wait
        ```
        """;
    assertThat(unknownOptions(page)).isEmpty();
  }

  private static List<Path> pages() throws IOException {
    try (Stream<Path> top = Files.list(Path.of("."));
        Stream<Path> docs = Files.walk(Path.of("docs"))) {
      return Stream.concat(top, docs).filter(file -> file.toString().endsWith(".md")).toList();
    }
  }

  private static List<String> unknownOptions(String page) throws IOException {
    List<String> unknown = new ArrayList<>();
    Matcher code = CODE.matcher(FIGURES.matcher(page).replaceAll(""));
    while (code.find()) {
      boolean inline = code.group(1) == null;
      String text =
          inline
              ? code.group(2).replace('\n', ' ')
              : COMMENT.matcher(code.group(1)).replaceAll("").replace("\\\n", " ");
      for (String command : END_OF_COMMAND.splitAsStream(text).toList()) {
        unknown.addAll(unknownOptions(List.of(command.strip().split("\\h+", -1)), inline));
      }
    }
    return unknown;
  }

  /** Inline code may leave out the program's name, and before {@code -o} also the command. */
  private static List<String> unknownOptions(List<String> words, boolean inline)
      throws IOException {
    for (int i = 0; i + 1 < words.size(); i++) {
      List<String> rest = words.subList(i + 1, words.size());
      if (words.get(i).matches("(.*/)?regionfs")) {
        if (i == 0 || PROGRAM.getSubcommands().containsKey(rest.get(0))) {
          return unknownToCommand(PROGRAM, rest);
        }
      } else if (SCRIPT.matcher(words.get(i)).matches()) {
        return unknownToScript(words.get(i), rest);
      }
    }
    String first = words.get(0);
    if (inline && AMBIGUOUS.contains(first)) {
      return unknownToCommand(PROGRAM, words.stream().filter(w -> !w.matches("-\\w+")).toList());
    } else if (inline && PROGRAM.getSubcommands().containsKey(first)) {
      return unknownToCommand(PROGRAM, words);
    }
    return inline && first.equals("-o") && words.size() > 1
        ? unknownMountOptions(words.get(1))
        : List.of();
  }

  private static List<String> unknownToCommand(CommandLine command, List<String> words) {
    CommandLine child = words.isEmpty() ? null : command.getSubcommands().get(words.get(0));
    if (child != null) {
      return unknownToCommand(child, words.subList(1, words.size()));
    }
    List<String> unknown = new ArrayList<>();
    for (int i = 0; i < words.size() && !isBeyondRun(command, words.subList(0, i)); i++) {
      Matcher option = OPTION.matcher(words.get(i));
      if (option.matches() && command.getCommandSpec().findOption(option.group(1)) == null) {
        unknown.add(command.getCommandSpec().qualifiedName() + " " + option.group(1));
      } else if (i > 0 && words.get(i - 1).equals("-o")) {
        unknown.addAll(unknownMountOptions(words.get(i)));
      }
    }
    return unknown;
  }

  /** Whether further words belong to the user's command. */
  private static boolean isBeyondRun(CommandLine command, List<String> words) {
    return command.getCommand() instanceof RunCommand
        && RunCommand.reachCommand(command.getCommandSpec(), words);
  }

  private static List<String> unknownMountOptions(String list) {
    return GenericMountOptions.split(List.of(list)).stream()
        .filter(word -> !isMountOption(word.replaceFirst("=.*", "")))
        .map(word -> "-o " + word)
        .toList();
  }

  private static boolean isMountOption(String name) {
    CommandLine mount = PROGRAM.getSubcommands().get("mount");
    return (mount != null
            && mount.getCommandSpec().findOption("--" + name.replace('_', '-')) != null)
        || isMountFlag(name)
        || isMountFlag(name + "=1");
  }

  /** The manual has placeholders for values, so a wrong value does not count. */
  private static boolean isMountFlag(String word) {
    try {
      var _ = MountFlags.parse(List.of(word));
      return true;
    } catch (IllegalArgumentException e) {
      return !String.valueOf(e.getMessage()).startsWith("unknown mount option");
    }
  }

  /** A script has the long options that its source names, including the parts in NAME.d. */
  private static List<String> unknownToScript(String script, List<String> words)
      throws IOException {
    StringBuilder source = new StringBuilder("--help ");
    try (Stream<Path> files = Files.walk(Path.of("scripts"), 2)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (file.equals(Path.of(script)) || file.startsWith(script + ".d")) {
          source.append(new String(Files.readAllBytes(file), StandardCharsets.UTF_8));
        }
      }
    }
    return words.stream()
        .map(word -> word.replaceFirst("=.*", ""))
        .filter(word -> word.matches("--[a-z][\\w-]*"))
        .filter(option -> !Pattern.compile(option + "(?![\\w-])").matcher(source).find())
        .map(option -> script + " " + option)
        .toList();
  }
}
