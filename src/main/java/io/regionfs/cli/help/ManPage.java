package io.regionfs.cli.help;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import picocli.CommandLine;

/**
 * A command's manual page, with the text of its {@code --help}. Source of the macros: man(7).
 *
 * @param name of the page: "regionfs-mount"
 * @param section of the manual: 1 for commands, 8 for what only root or another program calls
 */
public record ManPage(String name, int section, NamedCommand command) {
  /** The name by which mount(8) calls this program. */
  public static final String MOUNT_HELPER = "mount.regionfs";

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
    CommandText text = CommandText.of(command);
    Roff page = new Roff();
    page.macro("TH", name.toUpperCase(Locale.ROOT), Integer.toString(section), "", "RegionFS");
    page.leftAligned();
    page.section("NAME");
    page.text(name + " - " + command.summary().replaceAll("\\.$", ""));
    page.section("SYNOPSIS");
    page.lines(text.synopsis());
    page.section("DESCRIPTION");
    page.paragraphs(text.description());
    if (!text.arguments().isEmpty()) {
      page.section("OPTIONS");
    }
    text.arguments().forEach(argument -> page.entry(argument.names(), argument.description()));
    commands(page);
    exitCodes(page);
    optionalSection("NOTES", text.notes(), page);
    optionalSection("EXAMPLES", text.examples(), page);
    seeAlso(page);
    return page.toString();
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

  private static void optionalSection(String title, String paragraphs, Roff page) {
    if (!paragraphs.isBlank()) {
      page.section(title);
      page.paragraphs(paragraphs);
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
