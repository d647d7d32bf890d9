package io.regionfs.cli;

import io.regionfs.admin.HostMessages;
import io.regionfs.admin.Json;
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

  static void print(Map<String, @Nullable Object> status, PrintWriter out) {
    Map<?, ?> node = map(status, "node");
    Map<?, ?> metadata = map(status, "metadata");
    Map<?, ?> capacity = map(status, "capacity");
    Map<?, ?> fabric = map(status, "fabric");
    line(out, "mount", node.get("mountPoint") + "  (process " + node.get("pid") + ")");
    line(
        out,
        "node",
        node.get("id")
            + " "
            + node.get("name")
            + ", calls at "
            + node.get("rpcAddress")
            + ", memory at "
            + node.get("dataAddress"));
    line(
        out,
        "access",
        Boolean.TRUE.equals(node.get("openToAll"))
            ? "OPEN to whoever reaches these ports: " + OpenPorts.ADVICE
            : Boolean.TRUE.equals(node.get("secret"))
                ? "for hosts that know the cluster's secret"
                    + (Boolean.TRUE.equals(fabric.get("encrypted")) ? ", encrypted" : "")
                : "from this host only");
    line(out, "requests", "from the kernel by " + node.get("transport"));
    line(out, "files here", "served " + node.get("filesAtHome"));
    pageCache(map(status, "pageCache"), out);
    line(out, "fabric", String.valueOf(fabric.get("description")));
    line(
        out,
        "metadata",
        Boolean.TRUE.equals(metadata.get("reachable"))
            ? metadata.get("leader")
                + (Boolean.TRUE.equals(metadata.get("embedded")) ? " (in this node)" : "")
                + ", "
                + metadata.get("inodes")
                + " inodes"
                + replicas(metadata)
            : "does not answer: " + metadata.get("error"));
    troubles(status, out);
    line(
        out,
        "lent here",
        used(capacity, "ownUsedBytes", "ownBytes")
            + " in "
            + node.get("memoryDirectory")
            + ("never".equals(fabric.get("hugePages"))
                ? ""
                : " (huge pages: " + fabric.get("hugePages") + ")"));
    if (capacity.containsKey("clusterBytes")) {
      line(out, "cluster", used(capacity, "clusterUsedBytes", "clusterBytes"));
    }
    copies(map(status, "copies"), out);
    FabricText.print(fabric, map(status, "regions"), out);
    line(out, "data calls", calls(map(status, "homeCalls")));
    List<HostMessages.Host> nodes =
        list(status, "nodes").stream()
            .map(one -> Json.convert(one, HostMessages.Host.class))
            .toList();
    if (!nodes.isEmpty()) {
      out.println();
      nodes(nodes, out);
    }
  }

  private static void pageCache(Map<?, ?> cache, PrintWriter out) {
    if (cache.get("enabled") instanceof Boolean enabled) {
      line(
          out,
          "page cache",
          enabled
              ? String.format(
                  "%s hits, %s misses, %s recalls",
                  cache.get("hits"), cache.get("misses"), cache.get("recalls"))
              : "off");
    }
  }

  private static void copies(Map<?, ?> copies, PrintWriter out) {
    if (copies.get("held") instanceof Long held && held > 0) {
      line(out, "copies", held + " of other hosts' files");
    }
    if (copies.get("incompleteFiles") instanceof Long files && files > 0) {
      line(
          out,
          "to copy",
          bytes(copies.get("missingBytes"))
              + " for "
              + files
              + (files == 1 ? " file" : " files")
              + " of this host");
    }
  }

  private static String replicas(Map<?, ?> metadata) {
    List<?> replicas = list(metadata, "replicas");
    if (replicas.size() < 2) {
      return "";
    }
    long answering =
        replicas.stream()
            .filter(r -> r instanceof Map<?, ?> one && Boolean.TRUE.equals(one.get("reachable")))
            .count();
    return ", leads in term "
        + metadata.get("term")
        + ", "
        + answering
        + " of "
        + replicas.size()
        + " replicas answer";
  }

  private static void troubles(Map<?, ?> status, PrintWriter out) {
    if (!status.containsKey("trouble")) { // a node of version 0.2
      for (String part : List.of("metadata", "node", "fabric")) {
        if (map(status, part).get("trouble") instanceof String text && !text.isEmpty()) {
          line(out, "TROUBLE", text);
        }
      }
    }
    for (Object element : list(status, "trouble")) {
      if (element instanceof Map<?, ?> trouble) {
        line(out, "TROUBLE", TopTable.problem(trouble));
        line(out, "", "-> " + TopTable.cure(trouble));
      }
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
          down ? "-" : bytes(node.usedBytes()),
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
    return node.readOnly() ? "read-only" : bytes(node.capacityBytes());
  }

  /** Older programs do not tell their version. */
  static String version(@Nullable Object version) {
    return version == null || version.equals("") ? "?" : version.toString();
  }

  private static String calls(Map<?, ?> calls) {
    StringBuilder text = new StringBuilder();
    calls.forEach(
        (kind, count) -> {
          if (!Long.valueOf(0).equals(count)) {
            text.append(text.length() == 0 ? "" : ", ").append(count).append(' ').append(kind);
          }
        });
    return text.length() == 0 ? "none answered" : text.toString();
  }

  private static String used(Map<?, ?> capacity, String used, String total) {
    return bytes(capacity.get(used)) + " used of " + bytes(capacity.get(total));
  }

  static String bytes(@Nullable Object value) {
    return value instanceof Long number ? Sizes.format(number) : "?";
  }

  /** Prints a line. Without a label, it continues the line before. */
  static void line(PrintWriter out, String label, String text) {
    out.printf("%-11s %s%n", label.isEmpty() ? "" : label + ":", text);
  }

  static Map<?, ?> map(Map<?, ?> from, String key) {
    return from.get(key) instanceof Map<?, ?> map ? map : Map.of();
  }

  /** 0 if there is none. */
  static long number(Map<?, ?> from, String key) {
    return from.get(key) instanceof Long number ? number : 0;
  }

  static List<?> list(Map<?, ?> from, String key) {
    return from.get(key) instanceof List<?> list ? list : List.of();
  }
}
