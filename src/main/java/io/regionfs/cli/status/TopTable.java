package io.regionfs.cli.status;

import static io.regionfs.cli.output.Table.number;
import static io.regionfs.cli.output.Table.text;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.cli.output.Table;
import io.regionfs.cli.persist.PersistedText;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.ActivityReply.Host;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.daemon.admin.NodeStatus;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.IntFunction;
import java.util.function.ToLongFunction;

/** Formats the answer to {@code activity} as the lines of {@code regionfs top}. */
final class TopTable {
  private static final DateTimeFormatter CLOCK = DateTimeFormatter.ofPattern("HH:mm:ss");

  private static final int FIGURE_COLUMNS = 5;

  /** So that the busiest files stay on the screen. */
  private static final int MOST_LOCKS = 10;

  /** What hosts are sorted by. */
  enum Order {
    NAME("name"),
    MEMORY("memory used"),
    REQUESTS("requests"),
    BYTES("throughput"),
    LATENCY("latency");

    private final String text;

    Order(String text) {
      this.text = text;
    }

    @Override
    public String toString() {
      return text;
    }
  }

  /** How a line is shown on a terminal. */
  enum Style {
    PLAIN,
    TITLE,
    TROUBLE
  }

  record Line(String text, Style style) {}

  private final List<Line> lines = new ArrayList<>();

  private final OutputWidth outputWidth;

  private TopTable(OutputWidth outputWidth) {
    this.outputWidth = outputWidth;
  }

  /**
   * @param skip how many problems, hosts, caches, locks and files are left out at the beginning
   */
  static List<Line> of(
      ActivityReply report, Order order, boolean reverse, int skip, OutputWidth outputWidth) {
    TopTable table = new TopTable(outputWidth);
    List<Host> hosts = new ArrayList<>(report.hosts());
    table.summary(report, hosts, skip);
    hosts.sort(comparator(order, reverse));
    table.hosts(hosts, skip);
    if (!report.caches().isEmpty()) {
      table.plain("");
      table.add(
          CacheText.table(report.caches(), title -> title.toUpperCase(Locale.ROOT)),
          skip,
          row -> Style.PLAIN);
    }
    if (!report.persisted().isEmpty()) {
      table.plain("");
      report.persisted().forEach(one -> table.plain(PersistedText.line(one, report.time())));
    }
    table.locks(report.locks(), skip);
    List<ActivityReply.FileUse> files = report.files();
    if (!files.isEmpty()) {
      table.files(files, skip);
    }
    return table.lines;
  }

  private static Comparator<Host> comparator(Order order, boolean reverse) {
    Comparator<Host> byName = Comparator.comparing(Host::name);
    Comparator<Host> byValue =
        Comparator.<Host>comparingDouble(host -> value(host, order)).reversed();
    Comparator<Host> all = order == Order.NAME ? byName : byValue.thenComparing(byName);
    return reverse ? all.reversed() : all;
  }

  private static double value(Host host, Order order) {
    return switch (order) {
      case NAME -> 0;
      case MEMORY -> memory(host);
      case REQUESTS -> host.reads().rate() + host.writes().rate() + host.others().rate();
      case BYTES -> Math.max(host.readBytes() + host.writtenBytes(), received(host) + sent(host));
      case LATENCY -> Math.max(host.reads().meanMicros(), host.writes().meanMicros());
    };
  }

  private static long memory(Host host) {
    return host.usedBytes() + host.cachedBytes();
  }

  private static long received(Host host) {
    return Objects.requireNonNullElse(host.receivedBytes(), 0L);
  }

  private static long sent(Host host) {
    return Objects.requireNonNullElse(host.sentBytes(), 0L);
  }

  private void summary(ActivityReply report, List<Host> hosts, int skip) {
    long down = hosts.stream().filter(host -> "down".equals(host.state())).count();
    NodeStatus.Service metadata = report.metadata();
    LocalTime time =
        LocalTime.ofInstant(Instant.ofEpochMilli(report.time()), ZoneId.systemDefault());
    plain(
        "regionfs top - "
            + CLOCK.format(time)
            + ", "
            + StatusText.hostsUp(hosts.size() - down, hosts.size())
            + (metadata.reachable() ? ", " + CountFormat.files(metadata.files()) : "")
            + ", "
            + SizeFormat.format(sum(hosts, TopTable::memory))
            + " of "
            + SizeFormat.format(sum(hosts, Host::lentBytes))
            + " used");
    plain(
        String.format(
            "Per second: %s reads (%s), %s writes (%s), %s other requests",
            count(hosts.stream().mapToDouble(host -> host.reads().rate()).sum()),
            SizeFormat.format(sum(hosts, Host::readBytes)),
            count(hosts.stream().mapToDouble(host -> host.writes().rate()).sum()),
            SizeFormat.format(sum(hosts, Host::writtenBytes)),
            count(hosts.stream().mapToDouble(host -> host.others().rate()).sum())));
    long traffic = Math.max(sum(hosts, TopTable::received), sum(hosts, TopTable::sent));
    if (traffic > 0) {
      plain("Between hosts per second: " + SizeFormat.format(traffic));
    }
    cacheSources(hosts);
    if (sum(hosts, Host::pageCacheHits) + sum(hosts, Host::pageCacheMisses) > 0) {
      plain(
          "Page cache since the mounts began: "
              + StatusText.pageCacheCounts(
                  sum(hosts, Host::pageCacheHits),
                  sum(hosts, Host::pageCacheMisses),
                  sum(hosts, Host::pageCacheRecalls)));
    }
    for (NodeStatus.Trouble trouble : report.trouble().stream().skip(skip).toList()) {
      sentence("PROBLEM ", problem(trouble), Style.TROUBLE);
      remedies(trouble).forEach(remedy -> sentence("     -> ", remedy, Style.TROUBLE));
    }
    plain("");
  }

  /** A keeper loads for the programs of all hosts, so only the cluster's sums can be compared. */
  private void cacheSources(List<Host> hosts) {
    long disks = sum(hosts, Host::diskReadBytes);
    long origins = sum(hosts, Host::loadedBytes);
    long memory = Math.max(0, sum(hosts, Host::cacheReadBytes) - disks - origins);
    if (memory + disks + origins > 0) {
      plain(
          "Caches per second: %s from memory, %s from disks, %s from origins"
              .formatted(
                  SizeFormat.format(memory), SizeFormat.format(disks), SizeFormat.format(origins)));
    }
  }

  static String problem(NodeStatus.Trouble trouble) {
    String host = TerminalText.escape(trouble.host());
    return (host.isEmpty() ? "" : host + " ") + TerminalText.escape(trouble.text());
  }

  static List<String> remedies(NodeStatus.Trouble trouble) {
    return trouble.lines().stream().map(TerminalText::escape).toList();
  }

  private void hosts(List<Host> hosts, int skip) {
    Table table =
        new Table(
            1,
            text("HOST"),
            figure("MEM"),
            number("%MEM"),
            figure("CACHED").optional(6),
            figure("RX/s"),
            figure("TX/s"),
            figure("READS/s"),
            figure("R-B/s"),
            figure("R-LAT").optional(5),
            figure("WRITES/s").optional(7),
            figure("W-B/s"),
            figure("W-LAT").optional(4),
            figure("OTHER/s").optional(3),
            figure("O-LAT").optional(2),
            number("PASSTHRU").optional(1));
    for (Host host : hosts) {
      if (!host.isUp()) {
        table.row(host.name(), host.state());
        continue;
      }
      table.row(
          host.name(),
          bytes(memory(host)),
          Math.round(100.0 * memory(host) / Math.max(1, host.lentBytes())),
          bytes(host.cachedBytes()),
          host.receivedBytes() == null ? "-" : bytes(received(host)),
          host.sentBytes() == null ? "-" : bytes(sent(host)),
          count(host.reads().rate()),
          bytes(host.readBytes()),
          time(host.reads().meanMicros()),
          count(host.writes().rate()),
          bytes(host.writtenBytes()),
          time(host.writes().meanMicros()),
          count(host.others().rate()),
          time(host.others().meanMicros()),
          count((double) host.passthroughFiles()));
    }
    add(table, skip, row -> hosts.get(row).isUp() ? Style.PLAIN : Style.TROUBLE);
  }

  private void locks(Locks locks, int skip) {
    List<Locks.Use> uses = locks.uses().stream().filter(use -> !use.tracksUser()).toList();
    List<Locks.Use> shown = uses.stream().skip(skip).limit(MOST_LOCKS).toList();
    List<String> gaps = LockText.gaps(locks.omitted() + uses.size() - shown.size(), locks.silent());
    if (!shown.isEmpty() || !gaps.isEmpty()) {
      plain("");
    }
    if (!shown.isEmpty()) {
      add(LockText.table(shown), 0, row -> Style.PLAIN);
    }
    gaps.forEach(this::plain);
  }

  private void files(List<ActivityReply.FileUse> files, int skip) {
    Table table =
        new Table(
            1,
            text("HOST"),
            figure("READS/s"),
            figure("R-B/s"),
            figure("WRITES/s"),
            figure("W-B/s"),
            figure("OPENS/s").optional(1),
            text("AT").optional(2),
            text("BUSIEST FILES"));
    for (ActivityReply.FileUse file : files) {
      table.row(
          file.host(),
          count(file.reads()),
          bytes(file.readBytes()),
          count(file.writes()),
          bytes(file.writtenBytes()),
          count(file.opens()),
          CacheText.briefPlace(file),
          CacheText.name(file));
    }
    plain("");
    add(table, skip, row -> Style.PLAIN);
  }

  private static Table.Column figure(String title) {
    return number(title).atLeast(FIGURE_COLUMNS);
  }

  private void add(Table table, int skip, IntFunction<Style> style) {
    List<String> texts = table.lines(outputWidth);
    lines.add(new Line(texts.get(0), Style.TITLE));
    for (int row = skip; row < texts.size() - 1; row++) {
      lines.add(new Line(texts.get(row + 1), style.apply(row)));
    }
  }

  private void plain(String text) {
    sentence("", text, Style.PLAIN);
  }

  private void sentence(String prefix, String text, Style style) {
    outputWidth.wrap(prefix, text).forEach(line -> lines.add(new Line(line, style)));
  }

  private static String count(double value) {
    if (value < 10 && value != Math.rint(value)) {
      return String.format(Locale.ROOT, "%.1f", value);
    }
    return value < 100_000 ? Long.toString(Math.round(value)) : Math.round(value / 1_000) + "k";
  }

  private static String bytes(long value) {
    return value < 1 ? "0" : SizeFormat.format(value).replaceAll(" |i?B", "");
  }

  private static String time(long micros) {
    if (micros <= 0) {
      return "-";
    }
    if (micros < 1_000) {
      return micros + "us";
    }
    double millis = micros / 1_000.0;
    return millis < 1_000
        ? String.format(Locale.ROOT, millis < 10 ? "%.1fms" : "%.0fms", millis)
        : String.format(Locale.ROOT, "%.1fs", millis / 1_000);
  }

  private static long sum(List<Host> hosts, ToLongFunction<Host> number) {
    return hosts.stream().mapToLong(number).sum();
  }
}
