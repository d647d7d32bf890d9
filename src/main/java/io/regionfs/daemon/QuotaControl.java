package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.QuotaLimits;
import io.regionfs.meta.QuotaReport;
import io.regionfs.model.InodeId;
import io.regionfs.rpc.RpcTransport;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Answers the commands about quotas that a user of this host sends to its node.
 *
 * @param metadata waits for the service, but not without limit
 * @param mountPoint the directory under which the paths are shown
 */
record QuotaControl(MetadataClient metadata, RpcTransport transport, String mountPoint) {
  /** Longer than a lease: after it, a node that does not answer is no member. */
  private static final Duration PATIENCE = Duration.ofSeconds(12);

  private static final long PAUSE_MILLIS = 100;

  Map<String, @Nullable Object> list() {
    return Map.of("quotas", metadata.quotas().quotas().stream().map(this::describe).toList());
  }

  Map<String, @Nullable Object> check(boolean repair) {
    return new QuotaChecker(metadata, transport).check(repair);
  }

  private Map<String, @Nullable Object> describe(QuotaReport.Use use) {
    Map<String, @Nullable Object> quota = new LinkedHashMap<>();
    if (use.directory() == 0) {
      quota.put("user", Integer.toUnsignedLong(use.user()));
    } else {
      quota.put("directory", use.path().isEmpty() ? null : path(use.path()));
    }
    quota.put("files", use.files());
    quota.put("maxFiles", use.maxFiles() == 0 ? null : use.maxFiles());
    quota.put("bytes", use.bytes());
    quota.put("maxBytes", use.maxBytes() == 0 ? null : use.maxBytes());
    return quota;
  }

  private String path(String belowMount) {
    return belowMount.equals("/") ? mountPoint : mountPoint + belowMount;
  }

  /**
   * Sets limits. The answer names the nodes that would have to know and do not. They run an earlier
   * version, or their calls to the service are delayed.
   */
  Map<String, @Nullable Object> set(Map<String, @Nullable Object> request) {
    Long user = number(request, "user");
    Long inode = number(request, "inode");
    if ((user == null) == (inode == null)) {
      throw new CommandException("either a directory or a user is needed");
    }
    metadata.setQuota(
        new QuotaLimits(
            inode == null ? null : new InodeId(inode),
            user == null ? 0 : user.intValue(),
            number(request, "maxFiles"),
            number(request, "maxBytes")));
    boolean needsNodes = user != null || request.get("maxBytes") != null;
    return Map.of("unaware", needsNodes ? awaitNodes() : List.of());
  }

  private static @Nullable Long number(Map<String, @Nullable Object> request, String key) {
    Object value = request.get(key);
    if (value == null || value instanceof Long) {
      return (Long) value;
    }
    throw new CommandException(key + " is no number: " + value);
  }

  private List<String> awaitNodes() {
    long start = System.nanoTime();
    List<String> unaware = metadata.quotas().unaware();
    while (!unaware.isEmpty() && System.nanoTime() - start < PATIENCE.toNanos()) {
      try {
        Thread.sleep(PAUSE_MILLIS);
      } catch (InterruptedException e) {
        throw new CommandException("the node is being unmounted", e);
      }
      unaware = metadata.quotas().unaware();
    }
    return unaware;
  }
}
