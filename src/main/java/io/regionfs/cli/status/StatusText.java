package io.regionfs.cli.status;

import static io.regionfs.cli.output.Table.number;
import static io.regionfs.cli.output.Table.text;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.cli.output.OutputWidth;
import io.regionfs.cli.output.Table;
import io.regionfs.cli.persist.PersistedText;
import io.regionfs.daemon.NoSecretWarning;
import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.MissingFeature;
import io.regionfs.daemon.admin.NodeStatus;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Formats the answer to {@code status} for display. */
public final class StatusText {
  private static final int LABEL_COLUMNS = 12;

  private StatusText() {}

  /**
   * @param verbose also how this host's node is set up, and its counters
   */
  static void print(NodeStatus status, boolean verbose, PrintWriter out) {
    List<NodeStatus.Trouble> troubles = troubles(status);
    OutputWidth outputWidth = OutputWidth.ofOutput();
    outputWidth.wrap("", verdict(status, troubles.size())).forEach(out::println);
    for (NodeStatus.Trouble trouble : troubles) {
      line(out, "PROBLEM", TopTable.problem(trouble));
      for (String remedy : TopTable.remedies(trouble)) {
        outputWidth.wrap(" ".repeat(LABEL_COLUMNS) + "-> ", remedy).forEach(out::println);
      }
    }
    status.blocked().forEach(one -> line(out, "blocked", one.text()));
    if (status.blockedOmitted() > 0) {
      line(
          out,
          "blocked",
          CountFormat.of(status.blockedOmitted(), "more path") + ": see 'regionfs find --away'");
    }
    out.println();
    mount(status, out);
    NodeStatus.Capacity capacity = status.capacity();
    line(out, "lent here", used(capacity.ownUsedBytes(), capacity.ownBytes()));
    copies(status.copies(), out);
    long now = System.currentTimeMillis();
    status.persisted().forEach(one -> line(out, "persisted", PersistedText.line(one, now)));
    status.hotFiles().forEach(file -> line(out, "hot file", CacheText.sentence(file)));
    if (verbose) {
      out.println();
      details(status, out);
    }
    if (!status.caches().isEmpty()) {
      out.println();
      CacheText.table(status.caches(), title -> title).lines(outputWidth).forEach(out::println);
    }
    if (!status.nodes().isEmpty()) {
      out.println();
      hosts(status.nodes(), verbose).lines(outputWidth).forEach(out::println);
    }
  }

  private static String verdict(NodeStatus status, int problems) {
    List<String> facts = new ArrayList<>();
    List<HostMessages.Host> hosts =
        status.nodes().stream().filter(host -> !host.program()).toList();
    if (!hosts.isEmpty()) {
      facts.add(hostsUp(hosts.stream().filter(HostMessages.Host::alive).count(), hosts.size()));
    }
    if (status.metadata().reachable()) {
      facts.add(CountFormat.files(status.metadata().files()));
    }
    NodeStatus.Capacity capacity = status.capacity();
    if (capacity.clusterBytes() != null && capacity.clusterUsedBytes() != null) {
      facts.add(used(capacity.clusterUsedBytes(), capacity.clusterBytes()));
    }
    status.caches().stream()
        .filter(cache -> cache.kind().equals(CacheUse.REPLICAS) && cache.bytes() > 0)
        .forEach(cache -> facts.add(SizeFormat.format(cache.bytes()) + " in cached copies"));
    return (problems == 0 ? "All is well" : CountFormat.of(problems, "problem"))
        + (facts.isEmpty() ? "" : ": " + String.join(", ", facts));
  }

  static String hostsUp(long up, long all) {
    return (up == all ? "" : up + " of ") + CountFormat.of(all, "host") + " up";
  }

  /** Which mount answers, and what its user should know even if it is no trouble. */
  private static void mount(NodeStatus status, PrintWriter out) {
    NodeStatus.Node node = status.node();
    line(out, "mount", node.mountPoint() + " (process " + node.pid() + ")");
    line(out, "host", node.name());
    if (!node.secret()) {
      line(
          out, "access", "OPEN to anyone who reaches this host's ports: " + NoSecretWarning.ADVICE);
    }
    NodeStatus.Version version = status.metadata().version();
    if (version != null && !version.heldBackBy().isEmpty()) {
      line(
          out,
          "upgrade",
          "the cluster works as %s, and waits for %s"
              .formatted(version.release(), String.join(", ", version.heldBackBy())));
    }
    NodeStatus.Restarts restarts = status.restarts();
    if (restarts != null && restarts.crashes() > 0) {
      line(
          out,
          "crashes",
          CountFormat.format(restarts.crashes())
              + "; see regionfs.log in "
              + node.stateDirectory());
    }
    FabricText.printFailedLinks(status.fabric(), out);
  }

  private static void details(NodeStatus status, PrintWriter out) {
    NodeStatus.Node node = status.node();
    line(out, "ports", node.rpcAddress() + " for RPCs, " + node.dataAddress() + " for data");
    if (node.secret()) {
      line(
          out,
          "access",
          "for hosts that know the cluster's secret"
              + (status.fabric().encrypted() ? ", encrypted" : ""));
    }
    line(out, "fabric", status.fabric().description());
    line(out, "metadata", service(status.metadata()));
    line(out, "requests", "from the kernel by " + node.transport());
    line(out, "files here", "served " + node.filesAtHome());
    if (node.compiler() != null) {
      line(out, "compiler", node.compiler());
    }
    for (MissingFeature missing : node.missingFeatures()) {
      line(out, "lacks", missing.name() + ": " + missing.cost() + " -> " + missing.cure());
    }
    pageCache(status.pageCache(), out);
    restarts(status.restarts(), out);
    line(out, "kept in", node.memoryDirectory());
    if (!"never".equals(status.fabric().hugePages())) {
      line(out, "huge pages", status.fabric().hugePages());
    }
    FabricText.print(status.fabric(), status.regions(), out);
    line(out, "data RPCs", calls(status.homeCalls()));
  }

  private static String service(NodeStatus.Service metadata) {
    return metadata.reachable()
        ? metadata.leader()
            + (Boolean.TRUE.equals(metadata.embedded()) ? " (in this mount's daemon)" : "")
            + replicas(metadata)
        : "does not answer: " + metadata.error();
  }

  private static void restarts(NodeStatus.@Nullable Restarts restarts, PrintWriter out) {
    if (restarts != null
        && (restarts.afterCrash() || restarts.planned() + restarts.crashes() > 0)) {
      line(
          out,
          "restarts",
          restarts.planned()
              + " planned, "
              + restarts.crashes()
              + " after a crash; the mount "
              + (restarts.afterCrash() ? "survives" : "does not survive")
              + " a crash");
    }
  }

  private static void pageCache(NodeStatus.@Nullable PageCache cache, PrintWriter out) {
    if (cache != null) {
      line(
          out,
          "page cache",
          cache.enabled() ? pageCacheCounts(cache.hits(), cache.misses(), cache.recalls()) : "off");
    }
  }

  static String pageCacheCounts(long hits, long misses, long recalls) {
    return String.join(
        ", ",
        CountFormat.of(hits, "hit"),
        CountFormat.of(misses, "miss", "misses"),
        CountFormat.of(recalls, "recall"));
  }

  private static void copies(NodeStatus.@Nullable Copies copies, PrintWriter out) {
    if (copies == null) {
      return;
    }
    if (copies.held() > 0) {
      line(out, "replicas", CountFormat.format(copies.held()) + " of other hosts' files");
    }
    long files = copies.incompleteFiles();
    if (files > 0) {
      line(
          out,
          "to copy",
          SizeFormat.format(copies.missingBytes())
              + " for "
              + CountFormat.files(files)
              + " of this host");
    }
  }

  private static String replicas(NodeStatus.Service metadata) {
    List<NodeStatus.Replica> replicas = metadata.replicas();
    if (replicas.size() < 2) {
      return "";
    }
    long answering = replicas.stream().filter(NodeStatus.Replica::reachable).count();
    return ", leads in term "
        + metadata.term()
        + ", "
        + answering
        + " of "
        + replicas.size()
        + " replicas answer";
  }

  private static List<NodeStatus.Trouble> troubles(NodeStatus status) {
    if (status.hurtFiles() != null || !status.trouble().isEmpty()) {
      return status.trouble();
    }
    // A node of version 0.2 knows neither cures nor which files a host takes with it.
    Stream<NodeStatus.Trouble> own =
        Stream.of(
                status.metadata().error(),
                status.metadata().trouble(),
                status.node().trouble(),
                status.fabric().trouble())
            .filter(text -> text != null && !text.isEmpty())
            .map(text ->
                new NodeStatus.Trouble(
                    "", text, "see regionfs.log in " + status.node().stateDirectory(), List.of()));
    Stream<NodeStatus.Trouble> down =
        status.nodes().stream()
            .filter(host -> !host.alive() && !host.program())
            .map(host ->
                new NodeStatus.Trouble(
                    host.name(), "is down", "'regionfs find --away' lists its files", List.of()));
    return Stream.concat(own, down).toList();
  }

  /**
   * @param verbose also their addresses and ids
   */
  static Table hosts(List<HostMessages.Host> hosts, boolean verbose) {
    Table table =
        new Table(
            text("host"),
            text("state"),
            number("lends"),
            number("used"),
            text("version").optional(4),
            text("address").optional(3).onlyIf(verbose),
            text("fabric").optional(2),
            number("id").optional(1).onlyIf(verbose));
    for (HostMessages.Host host : hosts) {
      boolean down = !host.alive(); // it reports no numbers
      table.row(
          host.name(),
          down ? "down" : "up",
          down ? "-" : lends(host),
          down ? "-" : SizeFormat.format(host.usedBytes()),
          version(host.version()),
          host.rpcAddress(),
          host.fabric().replaceFirst(" \\(.*", ""), // without the reason for the choice
          host.id());
    }
    return table;
  }

  private static String lends(HostMessages.Host node) {
    if (node.program()) {
      return "program";
    }
    if (node.drained()) {
      return "drained";
    }
    return node.readOnly() ? "read-only" : SizeFormat.format(node.capacityBytes());
  }

  /** Older programs do not tell their version. */
  public static String version(@Nullable Object version) {
    return version == null || version.equals("") ? "?" : version.toString();
  }

  private static String calls(Map<String, Long> calls) {
    StringBuilder text = new StringBuilder();
    calls.forEach((kind, count) -> {
      if (count != 0) {
        text.append(text.length() == 0 ? "" : ", ").append(count).append(' ').append(kind);
      }
    });
    return text.length() == 0 ? "none answered" : text.toString();
  }

  private static String used(long used, long total) {
    return SizeFormat.format(used) + " of " + SizeFormat.format(total) + " used";
  }

  /** Prints a line. Without a label, it continues the line before. */
  public static void line(PrintWriter out, String label, String text) {
    String prefix = label.isEmpty() ? "" : label + ":";
    OutputWidth.ofOutput()
        .wrap(prefix + " ".repeat(Math.max(1, LABEL_COLUMNS - prefix.length())), text)
        .forEach(out::println);
  }
}
