package io.regionfs.monitor;

import io.regionfs.store.LentMemoryOptions;
import io.regionfs.verbs.DeviceLimits;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.FabricListener;
import io.regionfs.verbs.device.MemoryLock;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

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
  public Map<String, @Nullable Object> now() {
    DeviceLimits limits = fabric.limits();
    Map<String, @Nullable Object> answer = new LinkedHashMap<>();
    answer.put("description", fabric.description());
    answer.put("encrypted", encrypted);
    answer.put("trouble", fabric.trouble());
    answer.put("device", limits.device());
    answer.put("port", (long) limits.port());
    answer.put("transport", limits.transport());
    answer.put("atomics", limits.atomics().name().toLowerCase(Locale.ROOT));
    answer.put("onDemandPaging", limits.onDemandPaging());
    answer.put("mtu", (long) limits.mtu());
    answer.put("inlineBytes", (long) limits.inlineBytes());
    answer.put("queueDepth", (long) limits.workRequests());
    answer.put("completionQueueDepth", (long) limits.completions());
    answer.put("readsAndAtomics", (long) limits.readsAndAtomics());
    answer.put("registrations", fabric.registrations());
    answer.put("registrationsLimit", limits.registrations());
    answer.put("registeredBytes", fabric.registeredBytes());
    answer.put("pinnedLimitBytes", lent.pinBudgetBytes());
    answer.put("exposuresLimit", (long) lent.maxExposures());
    answer.put("memoryLock", memoryLock());
    answer.put("hugePages", hugePages);
    answer.put("connectionsFromOthers", listener.connectionsFromOthers());
    return answer;
  }

  private static String memoryLock() {
    try {
      return MemoryLock.ofThisProcess().text();
    } catch (IOException e) {
      return "unknown: " + e.getMessage();
    }
  }
}
