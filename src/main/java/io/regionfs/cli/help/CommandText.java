package io.regionfs.cli.help;

import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Help.Ansi.Text;

/**
 * The parts of a command's {@code --help}, for the manual pages and the command reference. Each
 * paragraph is one line, whatever the terminal's width. Indented lines are preformatted.
 *
 * @param arguments the positional parameters, then the options
 * @param notes the footer before the examples; may be blank
 * @param examples may be blank
 */
record CommandText(
    String synopsis, String description, List<Argument> arguments, String notes, String examples) {
  /** Wider than any paragraph. */
  private static final int UNBROKEN = 4_000;

  private static final Pattern EXAMPLES = Pattern.compile("Examples?:");

  /**
   * @param names with the label of the value: "-o=OPTIONS"
   */
  record Argument(String names, String description) {}

  static CommandText of(NamedCommand command) {
    CommandLine line = command.command();
    line.setUsageHelpAutoWidth(false).setUsageHelpWidth(UNBROKEN);
    Help help = new Help(line.getCommandSpec(), Help.defaultColorScheme(Ansi.OFF));
    String[] footer = EXAMPLES.split(help.footerHeading() + help.footer(), 2);
    return new CommandText(
        help.synopsis(0),
        help.description(),
        arguments(command, help),
        footer[0],
        footer.length > 1 ? footer[1] : "");
  }

  private static List<Argument> arguments(NamedCommand command, Help help) {
    List<Text[][]> rows = new ArrayList<>();
    command.command().getCommandSpec().positionalParameters().stream()
        .filter(parameter -> !parameter.hidden())
        .forEach(parameter ->
            rows.add(
                help.createDefaultParameterRenderer()
                    .render(parameter, help.parameterLabelRenderer(), help.colorScheme())));
    command
        .options()
        .forEach(option ->
            rows.add(
                help.createDefaultOptionRenderer()
                    .render(option, help.parameterLabelRenderer(), help.colorScheme())));
    return rows.stream().map(CommandText::argument).toList();
  }

  /** The columns of a row are: a mark, the short name, a comma, the long name, the description. */
  private static Argument argument(Text[][] rows) {
    StringBuilder names = new StringBuilder();
    StringBuilder description = new StringBuilder();
    for (Text[] row : rows) {
      for (int column = 1; column < row.length - 1; column++) {
        names.append(row[column]).append(row[column].toString().equals(",") ? " " : "");
      }
      description.append(row[row.length - 1]).append('\n');
    }
    return new Argument(names.toString().strip(), description.toString().strip());
  }
}
