package io.regionfs.cli.help;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine;

/** The text of docs/commands.md: the content of all manual pages, in Markdown. */
final class CommandReference {
  private static final String INTRODUCTION =
      """
      # Command reference

      <!-- Generated from the commands' help. When that changes, CommandReferenceTest says how to update this page. -->

      This page has the same text as `regionfs COMMAND --help` and the man pages. Every command also takes `-h` or `--help`.
      The [glossary](sharing-memory.md#terms) explains terms such as *home* and *sealed*.
      """;

  /** What the help puts in single quotes, and names with a dollar sign or an underscore. */
  private static final Pattern CODE =
      Pattern.compile("(?<![^ (])(?:'([^']+)'(?!\\w)|\\$?\\w*_[\\w*]*)");

  /** A line of examples up to the remark beside a command, or the start of a heading. */
  private static final Pattern BEFORE_REMARK =
      Pattern.compile("^(?:regionfs|source) .*?  +|^(?=[A-Z].*:$)");

  private static final Pattern MARKUP = Pattern.compile("[\\\\`*_<\\[$~]");

  /** A line of a synopsis. It ends between two arguments. */
  private static final Pattern SYNOPSIS_LINE = Pattern.compile("(.{1,100})(?: +|$)");

  private final StringBuilder page = new StringBuilder(INTRODUCTION);

  private CommandReference() {}

  static String of(CommandLine program) {
    List<ManPage> commands = ManPage.allOf(program);
    CommandReference reference = new CommandReference();
    reference.header("Command", "Purpose");
    commands.forEach(one -> reference.row(link(one), prose(one.command().summary())));
    reference.page.append("\nAll commands use these exit codes, unless they say otherwise:\n");
    reference.header("Exit code", "Meaning");
    program.getCommandSpec().usageMessage().exitCodeList().forEach(reference::row);
    commands.forEach(reference::command);
    return reference.page.toString();
  }

  private static String title(ManPage command) {
    return command.name().equals(ManPage.MOUNT_HELPER)
        ? command.name()
        : command.command().command().getCommandSpec().qualifiedName();
  }

  private static String link(ManPage command) {
    return "[`%s`](#%s)".formatted(title(command), command.name().replace(".", ""));
  }

  private void command(ManPage command) {
    CommandText text = CommandText.of(command.command());
    page.append("\n## ").append(title(command)).append('\n');
    block(text.synopsis().lines().map(CommandReference::wrapped).toList());
    paragraphs(text.description());
    List<CommandText.Argument> arguments =
        text.arguments().stream().filter(one -> !one.names().equals("-h, --help")).toList();
    if (!arguments.isEmpty()) {
      header("Argument", "Description");
    }
    arguments.forEach(one -> row("`" + one.names() + "`", prose(one.description())));
    paragraphs(text.notes());
    if (!text.examples().isBlank()) {
      paragraphs("Examples:" + text.examples());
    }
  }

  private static String wrapped(String synopsis) {
    return SYNOPSIS_LINE.matcher(synopsis.strip()).replaceAll("$1\n    ").strip();
  }

  /** Each run of indented lines becomes a block of code, and each other line a paragraph. */
  private void paragraphs(String text) {
    Matcher part = Pattern.compile("(?m)(^  .*\\n)+|^.+").matcher(text);
    while (part.find()) {
      if (part.group(1) != null) {
        block(
            part.group()
                .lines()
                .map(line -> BEFORE_REMARK.matcher(line.substring(2)).replaceFirst("$0# "))
                .toList());
      } else {
        page.append('\n').append(prose(part.group())).append('\n');
      }
    }
  }

  private void block(List<String> lines) {
    page.append("\n```\n").append(String.join("\n", lines)).append("\n```\n");
  }

  private void header(String first, String second) {
    page.append('\n');
    row(first, second);
    page.append("|---|---|\n");
  }

  private void row(String first, String second) {
    page.append("| %s | %s |\n".formatted(first.replace("|", "\\|"), second.replace("|", "\\|")));
  }

  private static String prose(String help) {
    String text = help.strip().replace('\n', ' ');
    StringBuilder markdown = new StringBuilder();
    int end = 0;
    for (Matcher code = CODE.matcher(text); code.find(); end = code.end()) {
      markdown.append(escaped(text.substring(end, code.start())));
      markdown.append('`').append(code.group(code.group(1) == null ? 0 : 1)).append('`');
    }
    return markdown.append(escaped(text.substring(end))).toString();
  }

  private static String escaped(String text) {
    return MARKUP.matcher(text).replaceAll("\\\\$0");
  }
}
