package io.regionfs.cli.help;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Help.Ansi.Text;

/**
 * A command's manual page, with the text of its {@code --help}. Source of the macros: man(7).
 *
 * @param name of the page: "regionfs-mount"
 * @param section of the manual: 1 for commands, 8 for what only root or another program calls
 */
public record ManPage(String name, int section, NamedCommand command) {
  /** The name by which mount(8) calls this program. */
  public static final String MOUNT_HELPER = "mount.regionfs";

  /** Wider than any paragraph: man breaks the lines. */
  private static final int UNBROKEN = 100_000;

  private static final String EXAMPLES = "Examples:";

  /** The pages of all commands. */
  static List<ManPage> allOf(CommandLine program) {
    List<ManPage> pages = new ArrayList<>();
    for (NamedCommand command : NamedCommand.allOf(program)) {
      if (!command.isHelp()) {
        pages.add(new ManPage(page(command), 1, command));
      }
    }
    CommandLine helper = Objects.requireNonNull(program.getSubcommands().get(MOUNT_HELPER));
    pages.add(new ManPage(MOUNT_HELPER, 8, new NamedCommand(List.of(), helper)));
    return pages;
  }

  private static String page(NamedCommand command) {
    List<String> words = new ArrayList<>(List.of("regionfs"));
    words.addAll(command.words());
    return String.join("-", words);
  }

  String fileName() {
    return name + "." + section;
  }

  String text() {
    CommandLine line = command.command();
    line.setUsageHelpAutoWidth(false).setUsageHelpWidth(UNBROKEN);
    Help help = new Help(line.getCommandSpec(), Help.defaultColorScheme(Ansi.OFF));
    Roff page = new Roff();
    page.macro("TH", name.toUpperCase(Locale.ROOT), Integer.toString(section), "", "RegionFS");
    page.leftAligned();
    page.section("NAME");
    page.text(name + " - " + command.summary().replaceAll("\\.$", ""));
    page.section("SYNOPSIS");
    page.lines(help.synopsis(0));
    page.section("DESCRIPTION");
    page.paragraphs(help.description());
    arguments(help, page);
    commands(page);
    exitCodes(page);
    footer(help.footer(), page);
    seeAlso(page);
    return page.toString();
  }

  private void arguments(Help help, Roff page) {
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
    if (!rows.isEmpty()) {
      page.section("OPTIONS");
    }
    rows.forEach(row -> argument(row, page));
  }

  /** The columns of a row are: a mark, the short name, a comma, the long name, the description. */
  private static void argument(Text[][] rows, Roff page) {
    StringBuilder names = new StringBuilder();
    StringBuilder description = new StringBuilder();
    for (Text[] row : rows) {
      for (int column = 1; column < row.length - 1; column++) {
        names.append(row[column]).append(row[column].toString().equals(",") ? " " : "");
      }
      description.append(row[row.length - 1]).append('\n');
    }
    page.entry(names.toString().strip(), description.toString());
  }

  private void commands(Roff page) {
    List<NamedCommand> children = command.children();
    if (!children.isEmpty()) {
      page.section("COMMANDS");
    }
    for (NamedCommand child : children) {
      page.entry(child.isHelp() ? child.name() : page(child) + "(1)", child.summary());
    }
  }

  private void exitCodes(Roff page) {
    var codes = command.command().getCommandSpec().root().usageMessage().exitCodeList();
    page.section("EXIT STATUS");
    codes.forEach(page::entry);
  }

  /** Remarks, then examples; either may be missing. */
  private static void footer(String footer, Roff page) {
    int examples = footer.indexOf(EXAMPLES);
    String remarks = examples < 0 ? footer : footer.substring(0, examples);
    if (!remarks.isBlank()) {
      page.section("NOTES");
      page.paragraphs(remarks);
    }
    if (examples >= 0) {
      page.section("EXAMPLES");
      page.paragraphs(footer.substring(examples + EXAMPLES.length()));
    }
  }

  private void seeAlso(Roff page) {
    page.section("SEE ALSO");
    page.text(
        name.equals("regionfs")
            ? "mount.regionfs(8), fuse(4)"
            : "regionfs(1), regionfs-mount(1), mount(8)");
  }

  /** Text with the macros of man(7). */
  private static final class Roff {
    private final StringBuilder text = new StringBuilder();

    void macro(String macro, String... arguments) {
      text.append('.').append(macro);
      for (String argument : arguments) {
        text.append(" \"").append(escape(argument)).append('"');
      }
      text.append('\n');
    }

    void section(String title) {
      macro("SH", title);
    }

    void entry(String names, String description) {
      macro("TP");
      macro("B", names);
      text(description);
    }

    /** Neither hyphens nor wide gaps in options. */
    void leftAligned() {
      text.append(".nh\n.ad l\n");
    }

    void lines(String lines) {
      for (String line : lines.lines().toList()) {
        text(line);
        macro("br");
      }
    }

    void text(String lines) {
      lines.lines().filter(line -> !line.isBlank()).forEach(line -> line(line.strip()));
    }

    /** Lines that begin with blanks are printed as they are, the others are filled. */
    void paragraphs(String lines) {
      boolean asTheyAre = false;
      for (String line : lines.lines().toList()) {
        boolean indented = line.startsWith("  ");
        if (indented != asTheyAre) {
          macro(indented ? "nf" : "fi");
          asTheyAre = indented;
        }
        if (line.isBlank() || !indented) {
          macro("PP");
        }
        if (!line.isBlank()) {
          line(indented ? line : line.strip());
        }
      }
      if (asTheyAre) {
        macro("fi");
      }
    }

    /** A dot or an apostrophe at the beginning of a line would be a macro. */
    private void line(String line) {
      String first = line.startsWith(".") || line.startsWith("'") ? "\\&" : "";
      text.append(first).append(escape(line)).append('\n');
    }

    private static String escape(String words) {
      return words.replace("\\", "\\e").replace("-", "\\-").replace("\"", "\\(dq");
    }

    @Override
    public String toString() {
      return text.toString();
    }
  }
}
