package io.regionfs.cli;

import io.regionfs.model.Sizes;
import io.regionfs.posix.TerminalText;
import java.time.Instant;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Formats the answer to {@code activity} as the lines of {@code regionfs top}. */
final class TopTable {
  private static final DateTimeFormatter CLOCK = DateTimeFormatter.ofPattern("HH:mm:ss");
  private static final String HOSTS = "%-10.10s %5s %4s %6s %5s %5s %6s %5s %5s %6s %5s %5s";
  private static final String FILES = "%-10.10s %6s %5s %6s %5s  %s";

  /** What hosts are sorted by. */
  enum Order {
    NAME("name"),
    MEMORY("memory used"),
    REQUESTS("requests"),
    BYTES("bytes"),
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

  private TopTable() {}

  /**
   * @param skip how many hosts and files are left out at the beginning
   */
  static List<Line> of(Map<?, ?> report, Order order, boolean reverse, int skip) {
    TopTable table = new TopTable();
    List<Map<?, ?>> hosts = new ArrayList<>(maps(report, "hosts"));
    table.summary(report, hosts);
    hosts.sort(comparator(order, reverse));
    table.hosts(hosts.subList(Math.min(skip, hosts.size()), hosts.size()));
    List<Map<?, ?>> files = maps(report, "files");
    if (!files.isEmpty()) {
      table.files(files.subList(Math.min(skip, files.size()), files.size()));
    }
    return table.lines;
  }

  private static Comparator<Map<?, ?>> comparator(Order order, boolean reverse) {
    Comparator<Map<?, ?>> byName = Comparator.comparing(host -> String.valueOf(host.get("name")));
    Comparator<Map<?, ?>> byValue =
        Comparator.<Map<?, ?>>comparingDouble(host -> value(host, order)).reversed();
    Comparator<Map<?, ?>> all = order == Order.NAME ? byName : byValue.thenComparing(byName);
    return reverse ? all.reversed() : all;
  }

  private static double value(Map<?, ?> host, Order order) {
    return switch (order) {
      case NAME -> 0;
      case MEMORY -> number(host, "usedBytes");
      case REQUESTS -> rate(host, "reads") + rate(host, "writes") + rate(host, "others");
      case BYTES -> number(host, "readBytes") + number(host, "writtenBytes");
      case LATENCY -> Math.max(mean(host, "reads"), mean(host, "writes"));
    };
  }

  private void summary(Map<?, ?> report, List<Map<?, ?>> hosts) {
    long down = hosts.stream().filter(host -> "down".equals(host.get("state"))).count();
    Map<?, ?> metadata = StatusText.map(report, "metadata");
    LocalTime time =
        LocalTime.ofInstant(
            Instant.ofEpochMilli((long) number(report, "time")), ZoneId.systemDefault());
    plain(
        "regionfs top - "
            + CLOCK.format(time)
            + ", "
            + (hosts.size() - down)
            + (hosts.size() - down == 1 ? " host" : " hosts")
            + (down > 0 ? ", " + down + " down" : "")
            + "; metadata at "
            + (Boolean.TRUE.equals(metadata.get("reachable"))
                ? metadata.get("leader") + ", " + metadata.get("inodes") + " inodes"
                : "?"));
    plain(
        String.format(
            Locale.ROOT,
            "Memory %s used of %s; reads %s/s, %s/s; writes %s/s, %s/s; others %s/s",
            Sizes.format(sum(hosts, "usedBytes")),
            Sizes.format(sum(hosts, "lentBytes")),
            count(hosts.stream().mapToDouble(host -> rate(host, "reads")).sum()),
            Sizes.format(sum(hosts, "readBytes")),
            count(hosts.stream().mapToDouble(host -> rate(host, "writes")).sum()),
            Sizes.format(sum(hosts, "writtenBytes")),
            count(hosts.stream().mapToDouble(host -> rate(host, "others")).sum())));
    if (sum(hosts, "pageCacheHits") + sum(hosts, "pageCacheMisses") > 0) {
      plain(
          String.format(
              "Page cache since the mounts began: %s hits, %s misses, %s recalls",
              sum(hosts, "pageCacheHits"),
              sum(hosts, "pageCacheMisses"),
              sum(hosts, "pageCacheRecalls")));
    }
    for (Map<?, ?> trouble : maps(report, "trouble")) {
      lines.add(new Line("TROUBLE " + problem(trouble) + " -> " + cure(trouble), Style.TROUBLE));
    }
    plain("");
  }

  static String problem(Map<?, ?> trouble) {
    String host = printable(trouble.get("host"));
    return (host.isEmpty() ? "" : host + " ") + printable(trouble.get("text"));
  }

  static String cure(Map<?, ?> trouble) {
    return printable(trouble.get("cure"));
  }

  private void hosts(List<Map<?, ?>> hosts) {
    title(
        String.format(
            HOSTS, "HOST", "MEM", "%MEM", "READ/s", "B/s", "TIME", "WRIT/s", "B/s", "TIME",
            "OTHR/s", "TIME", "KFILE"));
    for (Map<?, ?> host : hosts) {
      String name = printable(host.get("name"));
      if (!"up".equals(host.get("state"))) {
        lines.add(new Line(String.format("%-10.10s %s", name, host.get("state")), Style.TROUBLE));
        continue;
      }
      plain(
          String.format(
              HOSTS,
              name,
              bytes(number(host, "usedBytes")),
              Math.round(100 * number(host, "usedBytes") / Math.max(1, number(host, "lentBytes"))),
              count(rate(host, "reads")),
              bytes(number(host, "readBytes")),
              time(mean(host, "reads")),
              count(rate(host, "writes")),
              bytes(number(host, "writtenBytes")),
              time(mean(host, "writes")),
              count(rate(host, "others")),
              time(mean(host, "others")),
              count(number(host, "passthroughFiles"))));
    }
  }

  private void files(List<Map<?, ?>> files) {
    plain("");
    title(String.format(FILES, "HOST", "READ/s", "B/s", "WRIT/s", "B/s", "BUSIEST FILES"));
    for (Map<?, ?> file : files) {
      Object path = file.get("path");
      plain(
          String.format(
              FILES,
              printable(file.get("host")),
              count(number(file, "reads")),
              bytes(number(file, "readBytes")),
              count(number(file, "writes")),
              bytes(number(file, "writtenBytes")),
              path == null ? "inode " + file.get("inode") : printable(path)));
    }
  }

  private void plain(String text) {
    lines.add(new Line(text, Style.PLAIN));
  }

  private void title(String text) {
    lines.add(new Line(text, Style.TITLE));
  }

  /** Without characters that a terminal would obey, which names may contain. */
  static String printable(@Nullable Object text) {
    return TerminalText.escape(text);
  }

  private static String count(double value) {
    if (value < 10 && value != Math.rint(value)) {
      return String.format(Locale.ROOT, "%.1f", value);
    }
    return value < 100_000 ? Long.toString(Math.round(value)) : Math.round(value / 1_000) + "k";
  }

  private static String bytes(double value) {
    return value < 1 ? "0" : Sizes.format((long) value).replaceAll(" |i?B", "");
  }

  private static String time(double micros) {
    if (micros <= 0) {
      return "-";
    }
    if (micros < 1_000) {
      return Math.round(micros) + "us";
    }
    double millis = micros / 1_000;
    return millis < 1_000
        ? String.format(Locale.ROOT, millis < 10 ? "%.1fms" : "%.0fms", millis)
        : String.format(Locale.ROOT, "%.1fs", millis / 1_000);
  }

  private static double rate(Map<?, ?> host, String kind) {
    return number(StatusText.map(host, kind), "rate");
  }

  private static double mean(Map<?, ?> host, String kind) {
    return number(StatusText.map(host, kind), "meanMicros");
  }

  private static long sum(List<Map<?, ?>> hosts, String key) {
    return (long) hosts.stream().mapToDouble(host -> number(host, key)).sum();
  }

  private static double number(Map<?, ?> from, String key) {
    return from.get(key) instanceof Number number ? number.doubleValue() : 0;
  }

  private static List<Map<?, ?>> maps(Map<?, ?> from, String key) {
    List<Map<?, ?>> maps = new ArrayList<>();
    if (from.get(key) instanceof List<?> list) {
      for (Object element : list) {
        if (element instanceof Map<?, ?> map) {
          maps.add(map);
        }
      }
    }
    return maps;
  }
}
