package io.regionfs.daemon;

import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.QuotaMessages;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.QuotaReport;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.rpc.RpcClient;
import io.regionfs.net.rpc.RpcException;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.AllowancesChecked;
import io.regionfs.proto.CheckAllowances;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.QuotaDifference;
import io.regionfs.proto.QuotasChecked;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.time.Duration;
import java.util.List;

/**
 * Has the metadata service and all homes check what counts for quotas.
 *
 * @param metadata waits for the service, but not without limit
 */
record QuotaChecker(MetadataClient metadata, RpcTransport transport) {
  /** Enough for a home with millions of files. */
  private static final Duration DEADLINE = Duration.ofMinutes(2);

  QuotaMessages.Checked check(boolean repair) {
    List<QuotaMessages.HostChecked> hosts =
        metadata.nodes().stream()
            .filter(node -> node.alive() && !node.readOnly()) // a read-only host lends no memory
            .map(node -> ask(node, repair))
            .toList();
    boolean right = hosts.stream().allMatch(host -> repair ? host.error() == null : host.isRight());
    QuotasChecked checked = metadata.checkQuotas(repair);
    boolean same = checked.getMisplaced() == 0 && checked.getDifferencesCount() == 0;
    return new QuotaMessages.Checked(
        checked.getInodes(),
        checked.getMisplaced(),
        checked.getDifferencesList().stream().map(QuotaChecker::describe).toList(),
        hosts,
        right && (same || repair));
  }

  private static QuotaMessages.Difference describe(QuotaDifference difference) {
    QuotaReport.Use use = QuotaReport.use(difference.getQuota());
    boolean ofUser = use.directory() == 0;
    return new QuotaMessages.Difference(
        ofUser ? Integer.toUnsignedLong(use.user()) : null,
        ofUser ? null : "directory " + use.directory(),
        use.files(),
        use.bytes(),
        difference.getInodes(),
        difference.getBytes());
  }

  private QuotaMessages.HostChecked ask(ClusterNode node, boolean repair) {
    Request request =
        Request.newBuilder()
            .setClientId(1)
            .setHome(
                HomeCall.newBuilder()
                    .setCheckAllowances(CheckAllowances.newBuilder().setRepair(repair)))
            .build();
    try (RpcClient client = transport.clientOf(node.id(), node.rpc(), node.readOnly())) {
      Reply reply = client.call(request, DEADLINE);
      if (reply.getErrno() != 0) {
        return new QuotaMessages.HostChecked(node.name(), null, null, reply.getDetail());
      }
      AllowancesChecked checked = reply.getHome().getAllowancesChecked();
      return new QuotaMessages.HostChecked(
          node.name(), checked.getFiles(), checked.getDifferent(), null);
    } catch (RpcException e) {
      return new QuotaMessages.HostChecked(
          node.name(), null, null, "it does not answer: " + e.getMessage());
    } catch (InterruptedException e) {
      throw new CommandException("the mount is ending", e);
    }
  }
}
