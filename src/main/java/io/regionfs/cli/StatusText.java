package io.regionfs.cli;

import io.regionfs.admin.HostMessages;
import io.regionfs.admin.NodeStatus;
import io.regionfs.daemon.OpenPorts;
import io.regionfs.model.Sizes;
import java.io.PrintWriter;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Formats the answer to {@code status} for display. */
final class StatusText {
  private StatusText() {}

  static void print(NodeStatus status, PrintWriter out) {
    NodeStatus.Node node = status.node();
    NodeStatus.Service metadata = status.metadata();
    NodeStatus.Capacity capacity = status.capacity();
    NodeStatus.Device fabric = status.fabric();
    line(out, "mount", node.mountPoint() + "  (process " + node.pid() + ")");
    line(
        out,
        "node",
        node.id()
            + " "
            + node.name()
            + ", calls at "
            + node.rpcAddress()
            + ", memory at "
            + node.dataAddress());
    line(
        out,
        "access",
        node.openToAll()
            ? "OPEN to whoever reaches these ports: " + OpenPorts.ADVICE
            : node.secret()
                ? "for hosts that know the cluster's secret"
                    + (fabric.encrypted() ? ", encrypted" : "")
                : "from this host only");
    line(out, "requests", "from the kernel by " + node.transport());
    line(out, "files here", "served " + node.filesAtHome());
    pageCache(status.pageCache(), out);
    line(out, "fabric", fabric.description());
    line(
        out,
        "metadata",
        metadata.reachable()
            ? metadata.leader()
                + (Boolean.TRUE.equals(metadata.embedded()) ? " (in this node)" : "")
                + ", "
                + metadata.inodes()
                + " inodes"
                + replicas(metadata)
            : "does not answer: " + metadata.error());
    troubles(status, out);
    line(
        out,
        "lent here",
        used(capacity.ownUsedBytes(), capacity.ownBytes())
            + " in "
            + node.memoryDirectory()
            + ("never".equals(fabric.hugePages())
                ? ""
                : " (huge pages: " + fabric.hugePages() + ")"));
    if (capacity.clusterBytes() != null && capacity.clusterUsedBytes() != null) {
      line(out, "cluster", used(capacity.clusterUsedBytes(), capacity.clusterBytes()));
    }
    copies(status.copies(), out);
    FabricText.print(fabric, status.regions(), out);
    line(out, "data calls", calls(status.homeCalls()));
    List<HostMessages.Host> nodes = status.nodes();
    if (!nodes.isEmpty()) {
      out.println();
      nodes(nodes, out);
    }
  }

  private static void pageCache(NodeStatus.@Nullable PageCache cache, PrintWriter out) {
    if (cache != null) {
      line(
          out,
          "page cache",
          cache.enabled()
              ? String.format(
                  "%s hits, %s misses, %s recalls", cache.hits(), cache.misses(), cache.recalls())
              : "off");
    }
  }

  private static void copies(NodeStatus.@Nullable Copies copies, PrintWriter out) {
    if (copies == null) {
      return;
    }
    if (copies.held() > 0) {
      line(out, "copies", copies.held() + " of other hosts' files");
    }
    long files = copies.incompleteFiles();
    if (files > 0) {
      line(
          out,
          "to copy",
          Sizes.format(copies.missingBytes())
              + " for "
              + files
              + (files == 1 ? " file" : " files")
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

  private static void troubles(NodeStatus status, PrintWriter out) {
    if (status.hurtFiles() == null && status.trouble().isEmpty()) { // a node of version 0.2
      Stream.of(status.metadata().trouble(), status.node().trouble(), status.fabric().trouble())
          .filter(text -> text != null && !text.isEmpty())
          .forEach(text -> line(out, "TROUBLE", text));
    }
    for (NodeStatus.Trouble trouble : status.trouble()) {
      line(out, "TROUBLE", TopTable.problem(trouble));
      line(out, "", "-> " + TopTable.cure(trouble));
    }
  }

  static void nodes(List<HostMessages.Host> nodes, PrintWriter out) {
    String address = addressColumn(nodes.stream().map(HostMessages.Host::rpcAddress));
    String form = "%-4s %-16s %-6s %10s %10s %8s  %-9s " + address + " %s%n";
    out.printf(
        form, "node", "name", "state", "lends", "used", "regions", "version", "calls at", "fabric");
    for (HostMessages.Host node : nodes) {
      boolean down = !node.alive(); // it reports no numbers
      out.printf(
          form,
          node.id(),
          node.name(),
          down ? "down" : "up",
          down ? "-" : lends(node),
          down ? "-" : Sizes.format(node.usedBytes()),
          down ? "-" : node.regions(),
          version(node.version()),
          node.rpcAddress(),
          node.fabric());
    }
  }

  /** The format of a column that holds the longest of these addresses. */
  static String addressColumn(Stream<?> addresses) {
    int longest = addresses.mapToInt(one -> String.valueOf(one).length()).max().orElse(0);
    return "%-" + Math.max("255.255.255.255:65535".length(), longest) + "s";
  }

  private static String lends(HostMessages.Host node) {
    if (node.program()) {
      return "program";
    }
    return node.readOnly() ? "read-only" : Sizes.format(node.capacityBytes());
  }

  /** Older programs do not tell their version. */
  static String version(@Nullable Object version) {
    return version == null || version.equals("") ? "?" : version.toString();
  }

  private static String calls(Map<String, Long> calls) {
    StringBuilder text = new StringBuilder();
    calls.forEach(
        (kind, count) -> {
          if (count != 0) {
            text.append(text.length() == 0 ? "" : ", ").append(count).append(' ').append(kind);
          }
        });
    return text.length() == 0 ? "none answered" : text.toString();
  }

  private static String used(long used, long total) {
    return Sizes.format(used) + " used of " + Sizes.format(total);
  }

  /** Prints a line. Without a label, it continues the line before. */
  static void line(PrintWriter out, String label, String text) {
    out.printf("%-11s %s%n", label.isEmpty() ? "" : label + ":", text);
  }
}
