package io.regionfs.cli.status;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.daemon.admin.NodeStatus;
import java.io.PrintWriter;
import java.util.List;

/** Formats the part about a node's device in the answer to {@code status}. */
final class FabricText {
  private static final int SOFTWARE_PORT = 0;
  private static final int MOST_LISTED_ADDRESSES = 16;

  private FabricText() {}

  static void print(NodeStatus.Device fabric, NodeStatus.Regions regions, PrintWriter out) {
    StatusText.line(
        out,
        "pinned",
        SizeFormat.format(regions.pinnedBytes())
            + " of "
            + SizeFormat.format(fabric.pinnedLimitBytes())
            + " for remote access, "
            + SizeFormat.format(fabric.registeredBytes())
            + " registered in all");
    if (fabric.lanes() != null) {
      printLanes(fabric.lanes(), out);
    }
    if (fabric.port() == SOFTWARE_PORT) {
      return;
    }
    StatusText.line(
        out,
        "device",
        fabric.registrations()
            + " of "
            + fabric.registrationsLimit()
            + " memory regions, locked memory "
            + fabric.memoryLock()
            + (fabric.onDemandPaging() ? ", paging on demand" : ""));
    StatusText.line(
        out,
        "",
        "MTU "
            + fabric.mtu()
            + ", inline "
            + fabric.inlineBytes()
            + ", queues of "
            + fabric.queueDepth()
            + ", completion queues of "
            + fabric.completionQueueDepth()
            + ", "
            + fabric.readsAndAtomics()
            + " reads at a time, atomics: "
            + fabric.atomics());
  }

  /** Other links carry their traffic, so they are no trouble of the cluster. */
  static void printFailedLinks(NodeStatus.Device fabric, PrintWriter out) {
    if (fabric.lanes() != null) {
      fabric.lanes().stream()
          .filter(lanes -> lanes.trouble() != null)
          .forEach(lanes -> StatusText.line(out, "link", lanes.peer() + ": " + lanes.trouble()));
    }
  }

  private static void printLanes(List<NodeStatus.Lanes> all, PrintWriter out) {
    String label = "lanes";
    List<NodeStatus.Lanes> listed = all;
    if (all.size() > MOST_LISTED_ADDRESSES) {
      long open = all.stream().mapToLong(NodeStatus.Lanes::open).sum();
      long bytes = all.stream().mapToLong(NodeStatus.Lanes::bytes).sum();
      StatusText.line(
          out,
          label,
          "%s to %s addresses, %s moved".formatted(open, all.size(), SizeFormat.format(bytes)));
      label = "";
      listed = all.stream().filter(lanes -> lanes.trouble() != null).toList();
    }
    for (NodeStatus.Lanes lanes : listed) {
      StatusText.line(
          out,
          label,
          "%s to %s, %s moved%s"
              .formatted(
                  lanes.open(),
                  lanes.peer(),
                  SizeFormat.format(lanes.bytes()),
                  lanes.trouble() == null ? "" : "; " + lanes.trouble()));
      label = "";
    }
  }
}
