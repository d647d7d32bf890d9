package io.regionfs.cli.help;

import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.HelpCommand;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * A command with the words that call it. Manual pages and completions are made from all of them, so
 * a new command is in both by itself.
 *
 * @param words without the program's name: "meta", "status"; none for the program itself
 */
public record NamedCommand(List<String> words, CommandLine command) {
  public NamedCommand {
    words = List.copyOf(words);
  }

  /** The program and all its commands that are not hidden, parents first. */
  public static List<NamedCommand> allOf(CommandLine program) {
    List<NamedCommand> all = new ArrayList<>();
    collect(new NamedCommand(List.of(), program), all);
    return all;
  }

  private static void collect(NamedCommand command, List<NamedCommand> all) {
    all.add(command);
    command.children().forEach(child -> collect(child, all));
  }

  public List<NamedCommand> children() {
    List<NamedCommand> children = new ArrayList<>();
    command
        .getSubcommands()
        .forEach((name, child) -> {
          if (!child.getCommandSpec().usageMessage().hidden()) {
            List<String> path = new ArrayList<>(words);
            path.add(name);
            children.add(new NamedCommand(path, child));
          }
        });
    return children;
  }

  /** Whether this is {@code help}, which explains the others and is not worth a page. */
  public boolean isHelp() {
    return command.getCommand() instanceof HelpCommand;
  }

  List<OptionSpec> options() {
    return command.getCommandSpec().options().stream().filter(option -> !option.hidden()).toList();
  }

  /** The last word, or the program's name. */
  public String name() {
    return command.getCommandName();
  }

  /** What it does, in one line. */
  public String summary() {
    return summary(command.getCommandSpec());
  }

  public static String summary(CommandSpec command) {
    String[] header = command.usageMessage().header();
    String[] description = header.length > 0 ? header : command.usageMessage().description();
    return description.length == 0 ? "" : oneLine(description[0]);
  }

  /** The first sentence of an option's description, for a completion's list. */
  public static String summary(OptionSpec option) {
    String[] description = option.description();
    return description.length == 0 ? "" : oneLine(description[0]).split("(?<=\\.) ", 2)[0];
  }

  private static String oneLine(String text) {
    return text.replace("%n", " ").replaceAll("\\s+", " ").strip();
  }

  /** The words to choose from, if the label of an option's value lists them: "auto|soft|verbs". */
  static List<String> choices(OptionSpec option) {
    String label = option.paramLabel();
    return label.matches("[a-z_]+(\\|[a-z_]+)+") ? List.of(label.split("\\|")) : List.of();
  }
}
