package io.regionfs.cli.status;

import static io.regionfs.cli.output.Table.number;
import static io.regionfs.cli.output.Table.text;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.cli.output.Table;
import io.regionfs.cli.persist.Schedule;
import io.regionfs.daemon.admin.Locks;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;

/** Locks and waits, as {@code top} and {@code region} show them. */
public final class LockText {
  private static final int PROCESSES_IN_A_COLUMN = 2;

  private LockText() {}

  /** A line for each use, for {@code region}. */
  public static void print(Locks locks, PrintWriter out) {
    for (Locks.Use use : locks.uses()) {
      StatusText.line(
          out,
          use.waits() ? "waits" : "holds",
          "%s, process %s: %s%s"
              .formatted(
                  TerminalText.escape(use.host()),
                  processes(use, Integer.MAX_VALUE),
                  what(use),
                  use.ageMillis() == null ? "" : ", for " + age(use)));
    }
    gaps(locks.omitted(), locks.silent()).forEach(gap -> StatusText.line(out, "locks", gap));
  }

  static Table table(List<Locks.Use> uses) {
    Table table =
        new Table(
            1,
            text("HOST"),
            text("PROCESS"),
            text("STATE"),
            number("FOR").optional(1),
            text("OBJECT"),
            text("FILE"));
    for (Locks.Use use : uses) {
      table.row(
          use.host(),
          processes(use, PROCESSES_IN_A_COLUMN),
          use.waits() ? "waits" : "holds",
          age(use),
          what(use),
          Objects.requireNonNullElse(use.path(), "inode " + use.inode()));
    }
    return table;
  }

  /** What the list lacks. */
  static List<String> gaps(long omitted, List<String> silent) {
    List<String> gaps = new ArrayList<>();
    if (omitted > 0) {
      gaps.add(
          CountFormat.of(omitted, "more lock or wait is", "more locks or waits are")
              + " not shown");
    }
    if (!silent.isEmpty()) {
      gaps.add("no answer about locks from " + TerminalText.escape(String.join(", ", silent)));
    }
    return gaps;
  }

  private static String processes(Locks.Use use, int most) {
    List<Long> named = use.processes().stream().limit(most).toList();
    String ids =
        named.isEmpty()
            ? "?"
            : named.stream().map(String::valueOf).collect(Collectors.joining(","));
    long more = use.count() - Math.max(1, named.size());
    return more > 0 ? ids + " +" + more : ids;
  }

  private static String what(Locks.Use use) {
    boolean isCounter = "counter".equals(use.object());
    if (use.object() != null && !isCounter) {
      return TerminalText.escape(use.object());
    }
    if (use.operand() != null) {
      String relation = use.kind().equals("word_at_least") ? " >= " : " != ";
      return (isCounter ? "counter" : "word at " + use.first()) + relation + use.operand();
    }
    String lock = (use.exclusive() ? "exclusive " : "shared ") + use.kind();
    return use.first() == 0 && use.last() == null
        ? lock
        : lock + " " + use.first() + "-" + Objects.toString(use.last(), "end");
  }

  private static String age(Locks.Use use) {
    return use.ageMillis() == null ? "-" : Schedule.text(Duration.ofMillis(use.ageMillis()));
  }
}
