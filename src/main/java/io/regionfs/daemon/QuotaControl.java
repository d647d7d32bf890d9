package io.regionfs.daemon;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.metadata.QuotaLimits;
import io.regionfs.metadata.QuotaReport;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcTransport;
import java.time.Duration;
import java.util.List;

/**
 * Answers the commands about quotas that a user of this host sends to its node.
 *
 * @param metadata waits for the service, but not without limit
 * @param mountPoint the directory under which the paths are shown
 */
record QuotaControl(
    Environment environment, MetadataClient metadata, RpcTransport transport, String mountPoint) {
  /** Longer than a lease: after it, a node that does not answer is no member. */
  private static final Duration PATIENCE = Duration.ofSeconds(12);

  private static final Duration PAUSE = Duration.ofMillis(100);

  QuotaMessages.Quotas list() {
    return new QuotaMessages.Quotas(
        metadata.quotas().quotas().stream().map(this::describe).toList());
  }

  QuotaMessages.Checked check(QuotaMessages.Check request) {
    return new QuotaChecker(metadata, transport).check(request.repair());
  }

  private QuotaMessages.Quota describe(QuotaReport.Use use) {
    boolean ofUser = use.directory() == 0;
    return new QuotaMessages.Quota(
        ofUser ? Integer.toUnsignedLong(use.user()) : null,
        ofUser || use.path().isEmpty() ? null : path(use.path()),
        use.files(),
        use.maxFiles() == 0 ? null : use.maxFiles(),
        use.bytes(),
        use.maxBytes() == 0 ? null : use.maxBytes());
  }

  private String path(String belowMount) {
    return belowMount.equals("/") ? mountPoint : mountPoint + belowMount;
  }

  QuotaMessages.LimitsSet set(QuotaMessages.SetLimits request) {
    var _ = commit(request);
    boolean needsNodes = request.user() != null || request.maxBytes() != null;
    return new QuotaMessages.LimitsSet(needsNodes ? awaitNodes() : List.of());
  }

  ControlCommand.Empty commit(QuotaMessages.SetLimits request) {
    Long user = request.user();
    Long inode = request.inode();
    if ((user == null) == (inode == null)) {
      throw new CommandException("either a directory or a user is needed");
    }
    metadata.setQuota(
        new QuotaLimits(
            inode == null ? null : new InodeId(inode),
            user == null ? 0 : user.intValue(),
            request.maxFiles(),
            request.maxBytes()));
    return new ControlCommand.Empty();
  }

  private List<String> awaitNodes() {
    long start = environment.nanos();
    List<String> unaware = metadata.quotas().unaware();
    while (!unaware.isEmpty() && environment.nanos() - start < PATIENCE.toNanos()) {
      environment.sleep(PAUSE, e -> new CommandException("the mount is ending", e));
      unaware = metadata.quotas().unaware();
    }
    return unaware;
  }
}
