package io.regionfs.cli.status;

import io.regionfs.base.posix.TerminalText;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.CommandException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import org.jline.utils.AttributedString;
import org.jline.utils.AttributedStringBuilder;
import org.jline.utils.AttributedStyle;
import org.jline.utils.Display;
import org.jline.utils.InfoCmp.Capability;
import org.jspecify.annotations.Nullable;

/**
 * Shows {@link TopTable} on the whole terminal until the user ends it, and leaves the terminal as
 * it was. One thread uses it; another asks the node, so that keys never wait.
 */
final class TopScreen implements AutoCloseable {
  private static final long KEY_MILLIS = 100;
  private static final int ESCAPE = 27;
  private static final int END_OF_INPUT = -1;
  private static final int CONTROL_C = 3;
  private static final int BACKSPACE = 127;

  private static final List<String> HELP =
      List.of(
          "q           quit",
          "h, ?        this help; any key leaves it",
          "space       refresh now",
          "d, s        seconds between refreshes",
          "M           sort by memory used",
          "P           sort by requests",
          "B           sort by throughput",
          "T           sort by latency",
          "N           sort by name",
          "<, >        sort by the column to the left, to the right",
          "R           reverse the order",
          "up, down    scroll",
          "",
          "MEM, %MEM   memory in use, and its share of what the host lends",
          "CACHED      the part of MEM that holds cached copies of sealed or cached files",
          "RX/s, TX/s  file data that the host receives from other hosts, and sends to them",
          "READS/s …   requests of the host's programs, wherever the files are",
          "R-B/s …     bytes that these requests read (R) or write (W)",
          "R-LAT …     the mean latency of reads (R), writes (W) and other requests (O)",
          "OTHER/s     lookups, opens, closes, locks, directory and attribute changes",
          "PASSTHRU    files that are open by passthrough; Linux does not count their I/O",
          "PROCESS     holds a lock or waits; +3: three more locks or waits of this kind",
          "OBJECT      the queue, barrier or other object; else the file lock or the word",
          "HIT RATE    of opens through the mount; opens in local directories do not count",
          "Page cache  opens of other hosts' files with cached pages (hits) or without",
          "            (misses), and files whose pages were recalled",
          "",
          "A narrow terminal leaves out columns.");

  private final Terminal terminal;
  private final Display display;
  private final Thread restoring = new Thread(this::restore, "terminal-restore");
  private final LongFunction<ActivityReply> node;
  private volatile boolean resized;
  private volatile boolean ended;
  private double seconds;
  private TopTable.Order order = TopTable.Order.REQUESTS;
  private boolean reverse;
  private boolean help;
  private int skip;
  private @Nullable StringBuilder input;
  private @Nullable ActivityReply report;
  private String failure = "";

  /**
   * @param node asks a node for its report, with rates over so many seconds
   * @param seconds between refreshes
   */
  TopScreen(LongFunction<ActivityReply> node, double seconds) throws IOException {
    this.node = node;
    this.seconds = seconds;
    terminal = TerminalBuilder.builder().system(true).provider("exec").dumb(false).build();
    terminal.handle(Terminal.Signal.INT, signal -> ended = true);
    terminal.handle(Terminal.Signal.WINCH, signal -> resized = true);
    Runtime.getRuntime().addShutdownHook(restoring);
    terminal.enterRawMode();
    terminal.puts(Capability.enter_ca_mode);
    terminal.puts(Capability.keypad_xmit);
    terminal.puts(Capability.cursor_invisible);
    display = new Display(terminal, true);
    display.resize(terminal.getSize());
    display.clear();
  }

  private void restore() {
    terminal.puts(Capability.cursor_normal);
    terminal.puts(Capability.keypad_local);
    terminal.puts(Capability.exit_ca_mode);
    terminal.flush();
    try {
      terminal.close();
    } catch (IOException e) {
      throw new IllegalStateException("the terminal may need 'reset'", e);
    }
  }

  /**
   * @param times ends after so many refreshes; 0: when the user ends it
   */
  void run(long times) throws IOException {
    long shown = 0;
    long next = System.nanoTime();
    CompletableFuture<ActivityReply> asked = null;
    while (!ended && (times == 0 || shown < times)) {
      if (asked == null && System.nanoTime() - next >= 0) {
        next = System.nanoTime() + (long) (seconds * TimeUnit.SECONDS.toNanos(1));
        long over = Math.max(1, Math.round(seconds));
        asked =
            CompletableFuture.supplyAsync(
                () -> node.apply(over), task -> DaemonThreads.start(task, "top-ask"));
      }
      if (asked != null && asked.isDone()) {
        take(asked);
        asked = null;
        shown++;
        draw();
      }
      int key = terminal.reader().read(KEY_MILLIS);
      if (key >= 0) {
        if (pressed(key)) {
          next = System.nanoTime();
        }
        draw();
      } else if (key == END_OF_INPUT) {
        return; // the terminal is gone
      }
      if (resized) {
        resized = false;
        display.resize(terminal.getSize());
        display.clear();
        draw();
      }
    }
  }

  private void take(CompletableFuture<ActivityReply> asked) {
    try {
      report = asked.join();
      failure = "";
    } catch (CompletionException e) {
      if (!(e.getCause() instanceof CommandException refused)) {
        throw e;
      }
      failure = String.valueOf(refused.getMessage());
    }
  }

  /** Returns whether to refresh now. */
  private boolean pressed(int key) throws IOException {
    if (input != null) {
      return typed(key, input);
    }
    if (help) {
      help = false;
      return false;
    }
    switch (key == ESCAPE ? arrow() : key) {
      case 'q', CONTROL_C -> ended = true;
      case 'h', '?' -> help = true;
      case 'd', 's' -> input = new StringBuilder();
      case 'M' -> order = TopTable.Order.MEMORY;
      case 'P' -> order = TopTable.Order.REQUESTS;
      case 'B' -> order = TopTable.Order.BYTES;
      case 'T' -> order = TopTable.Order.LATENCY;
      case 'N' -> order = TopTable.Order.NAME;
      case '<' -> order = neighbour(-1);
      case '>' -> order = neighbour(1);
      case 'R' -> reverse = !reverse;
      case 'A' + ESCAPE * 256 -> skip = Math.max(0, skip - 1);
      case 'B' + ESCAPE * 256 -> skip++;
      case ' ', '\r', '\n' -> {
        return true;
      }
      default -> {}
    }
    return false;
  }

  /** An arrow key sends ESC, then [ or O, then a letter. Returns a number for the letter. */
  private int arrow() throws IOException {
    int bracket = terminal.reader().read(KEY_MILLIS);
    return bracket == '[' || bracket == 'O'
        ? terminal.reader().read(KEY_MILLIS) + ESCAPE * 256
        : bracket;
  }

  private TopTable.Order neighbour(int step) {
    List<TopTable.Order> all = List.of(TopTable.Order.values());
    return all.get(Math.floorMod(all.indexOf(order) + step, all.size()));
  }

  private boolean typed(int key, StringBuilder text) {
    switch (key) {
      case '\r', '\n' -> {
        input = null;
        try {
          seconds = TopCommand.seconds(text.toString());
          return true;
        } catch (IllegalArgumentException e) {
          failure = String.valueOf(e.getMessage());
        }
      }
      case ESCAPE, CONTROL_C -> input = null;
      case BACKSPACE, '\b' -> text.setLength(Math.max(0, text.length() - 1));
      default -> text.append((char) key);
    }
    return false;
  }

  private void draw() {
    List<AttributedString> lines = new ArrayList<>();
    if (input != null) {
      add(lines, "Seconds between refreshes: " + TerminalText.escape(input), AttributedStyle.BOLD);
    } else if (!failure.isEmpty()) {
      add(lines, TerminalText.escape(failure), AttributedStyle.BOLD);
    }
    if (help) {
      HELP.forEach(line -> add(lines, line, AttributedStyle.DEFAULT));
    } else if (report == null) {
      add(lines, "Asking the hosts …", AttributedStyle.DEFAULT);
    } else {
      for (TopTable.Line line :
          TopTable.of(report, order, reverse, skip, new OutputWidth(columns(), true))) {
        add(
            lines,
            line.text(),
            switch (line.style()) {
              case PLAIN -> AttributedStyle.DEFAULT;
              case TITLE -> AttributedStyle.INVERSE;
              case TROUBLE -> AttributedStyle.BOLD.foreground(AttributedStyle.RED);
            });
      }
    }
    int rows = Math.max(1, display.getRows());
    while (lines.size() < rows) {
      lines.add(AttributedString.EMPTY);
    }
    display.update(lines.subList(0, rows), -1);
  }

  private int columns() {
    return Math.max(1, display.getColumns());
  }

  /** What is too long for a line goes on in the next. */
  private void add(List<AttributedString> lines, String text, AttributedStyle style) {
    lines.addAll(
        new AttributedStringBuilder()
            .styled(style, text)
            .toAttributedString()
            .columnSplitLength(columns()));
  }

  /** Restores the terminal. */
  @Override
  public void close() {
    if (Runtime.getRuntime().removeShutdownHook(restoring)) {
      restore();
    }
  }
}
