package io.regionfs.cli.help;

import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Column;
import picocli.CommandLine.Help.TextTable;

/** The commands for one task. The program's help lists them under the title. */
public record CommandGroup(String title, List<Class<?>> commands) {
  private static final int NAME_COLUMNS = 14;

  public static CommandGroup of(String title, Class<?>... commands) {
    return new CommandGroup(title, List.of(commands));
  }

  /** The title and a line for each command that the program shows; empty if there is none. */
  public String describe(Help program) {
    int width = program.commandSpec().usageMessage().width();
    TextTable table =
        TextTable.forColumns(
            program.colorScheme(),
            new Column(NAME_COLUMNS, 2, Column.Overflow.SPAN),
            new Column(width - NAME_COLUMNS, 0, Column.Overflow.WRAP));
    for (Class<?> command : commands) {
      String name = command.getAnnotation(Command.class).name();
      Help help = program.subcommands().get(name);
      if (help != null) {
        table.addRowValues(name, NamedCommand.summary(help.commandSpec()));
      }
    }
    return table.rowCount() == 0 ? "" : "\n" + title + ":\n" + table;
  }
}
