package io.regionfs.daemon.monitor;

import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.memory.store.LentMemoryOptions;
import io.regionfs.net.verbs.DeviceLimits;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.FabricListener;
import io.regionfs.net.verbs.device.MemlockLimit;
import io.regionfs.net.verbs.lanes.LanedFabric;
import java.io.IOException;
import java.util.List;
import java.util.Locale;

/**
 * Describes a node's device for the status: what it is, how much of its limits is used, and what is
 * wrong with it.
 *
 * @param encrypted whether calls and the bytes of files are encrypted on their way
 * @param lent has the limits for memory that is registered for other hosts
 * @param hugePages the huge-page policy of the memory directory's filesystem
 */
public record FabricReport(
    Fabric fabric,
    boolean encrypted,
    FabricListener listener,
    LentMemoryOptions lent,
    String hugePages) {
  public NodeStatus.Device now() {
    DeviceLimits limits = fabric.limits();
    return new NodeStatus.Device(
        fabric.description(),
        encrypted,
        fabric.trouble(),
        limits.device(),
        limits.port(),
        limits.transport(),
        limits.atomics().name().toLowerCase(Locale.ROOT),
        limits.onDemandPaging(),
        limits.mtu(),
        limits.inlineBytes(),
        limits.workRequests(),
        limits.completions(),
        limits.readsAndAtomics(),
        fabric.registrations(),
        limits.registrations(),
        fabric.registeredBytes(),
        lent.pinBudgetBytes(),
        lent.maxExposures(),
        memoryLock(),
        hugePages,
        listener.connectionsFromOthers(),
        lanes());
  }

  private List<NodeStatus.Lanes> lanes() {
    return fabric instanceof LanedFabric laned
        ? laned.traffic().now().stream()
            .map(use ->
                new NodeStatus.Lanes(
                    use.peer(),
                    use.lanes(),
                    use.bytes(),
                    use.trouble().isEmpty() ? null : use.trouble()))
            .toList()
        : List.of();
  }

  private static String memoryLock() {
    try {
      return MemlockLimit.ofThisProcess().text();
    } catch (IOException e) {
      return "unknown: " + e.getMessage();
    }
  }
}
