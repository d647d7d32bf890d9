package io.regionfs.cli.output;

import io.regionfs.base.posix.TerminalText;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/**
 * A table whose columns are as wide as their contents. No cell is ever cut: if the table is too
 * wide for the screen, optional columns are left out.
 */
public final class Table {
  private final String gap;
  private final List<Column> columns;
  private final List<List<String>> rows = new ArrayList<>();

  /**
   * @param rank the optional column with the lowest rank is left out first; 0: it always stays;
   *     negative: it is never shown
   */
  public record Column(String title, boolean isNumber, int leastWidth, int rank) {
    public Column optional(int order) {
      return new Column(title, isNumber, leastWidth, order);
    }

    /** Otherwise the column is left out, with its cell of each row. */
    public Column onlyIf(boolean isWanted) {
      return isWanted ? this : optional(-1);
    }

    /** For a table that is drawn again and again, whose columns should not jump. */
    public Column atLeast(int width) {
      return new Column(title, isNumber, width, rank);
    }
  }

  /** Aligned to the left. */
  public static Column text(String title) {
    return new Column(title, false, 0, 0);
  }

  /** Aligned to the right. */
  public static Column number(String title) {
    return new Column(title, true, 0, 0);
  }

  public Table(Column... columns) {
    this(2, columns);
  }

  /**
   * @param gap blanks between columns
   */
  public Table(int gap, Column... columns) {
    this.gap = " ".repeat(gap);
    this.columns = List.of(columns);
    rows.add(this.columns.stream().map(Column::title).toList());
  }

  /** Adds a row. It may end before the last column. */
  public void row(Object... cells) {
    rows.add(Arrays.stream(cells).map(TerminalText::escape).toList());
  }

  /** The titles, then a line for each row. */
  public List<String> lines(OutputWidth outputWidth) {
    int[] widths = IntStream.range(0, columns.size()).map(this::width).toArray();
    List<Integer> shown = new ArrayList<>(IntStream.range(0, widths.length).boxed().toList());
    shown.removeIf(column -> columns.get(column).rank < 0);
    List<Integer> optional =
        shown.stream()
            .filter(column -> columns.get(column).rank > 0)
            .sorted(Comparator.comparingInt(column -> columns.get(column).rank))
            .toList();
    for (Integer column : optional) {
      int width = shown.stream().mapToInt(one -> widths[one] + gap.length()).sum() - gap.length();
      if (width > outputWidth.columns()) {
        shown.remove(/* element */ column);
      }
    }
    return rows.stream().map(row -> line(row, shown, widths)).toList();
  }

  private int width(int column) {
    return rows.stream()
        .mapToInt(row -> cell(row, column).length())
        .reduce(columns.get(column).leastWidth, Math::max);
  }

  private static String cell(List<String> row, int column) {
    return column < row.size() ? row.get(column) : "";
  }

  private String line(List<String> row, List<Integer> shown, int[] widths) {
    List<String> cells = new ArrayList<>();
    for (int column : shown) {
      String text = cell(row, column);
      String blanks = " ".repeat(widths[column] - text.length());
      cells.add(columns.get(column).isNumber ? blanks + text : text + blanks);
    }
    return String.join(gap, cells).stripTrailing();
  }
}
