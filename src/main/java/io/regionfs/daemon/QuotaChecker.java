package io.regionfs.daemon;

import io.regionfs.admin.CommandException;
import io.regionfs.meta.ClusterNode;
import io.regionfs.meta.MetadataClient;
import io.regionfs.meta.QuotaReport;
import io.regionfs.proto.AllowancesChecked;
import io.regionfs.proto.CheckAllowances;
import io.regionfs.proto.HomeCall;
import io.regionfs.proto.QuotaDifference;
import io.regionfs.proto.QuotasChecked;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import io.regionfs.rpc.RpcClient;
import io.regionfs.rpc.RpcException;
import io.regionfs.rpc.RpcTransport;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Has the metadata service and all homes check what counts for quotas.
 *
 * @param metadata waits for the service, but not without limit
 */
record QuotaChecker(MetadataClient metadata, RpcTransport transport) {
  /** Enough for a home with millions of files. */
  private static final Duration DEADLINE = Duration.ofMinutes(2);

  Map<String, @Nullable Object> check(boolean repair) {
    List<Map<String, @Nullable Object>> hosts = new ArrayList<>();
    boolean right = true;
    for (ClusterNode node : metadata.nodes()) {
      if (node.alive() && !node.readOnly()) { // a read-only host lends no memory
        Map<String, @Nullable Object> host = ask(node, repair);
        hosts.add(host);
        right &=
            host.get("error") == null && (repair || Long.valueOf(0).equals(host.get("different")));
      }
    }
    QuotasChecked checked = metadata.checkQuotas(repair);
    Map<String, @Nullable Object> answer = new LinkedHashMap<>();
    answer.put("files", checked.getInodes());
    answer.put("misplaced", checked.getMisplaced());
    answer.put("differences", checked.getDifferencesList().stream().map(this::describe).toList());
    answer.put("hosts", hosts);
    boolean same = checked.getMisplaced() == 0 && checked.getDifferencesCount() == 0;
    answer.put("right", right && (same || repair));
    return answer;
  }

  private Map<String, @Nullable Object> describe(QuotaDifference difference) {
    Map<String, @Nullable Object> one = new LinkedHashMap<>();
    QuotaReport.Use use = QuotaReport.use(difference.getQuota());
    if (use.directory() == 0) {
      one.put("user", Integer.toUnsignedLong(use.user()));
    } else {
      one.put("directory", "directory " + use.directory());
    }
    one.put("files", use.files());
    one.put("bytes", use.bytes());
    one.put("filesFound", difference.getInodes());
    one.put("bytesFound", difference.getBytes());
    return one;
  }

  private Map<String, @Nullable Object> ask(ClusterNode node, boolean repair) {
    Map<String, @Nullable Object> host = new LinkedHashMap<>();
    host.put("name", node.name());
    Request request =
        Request.newBuilder()
            .setClientId(1)
            .setHome(
                HomeCall.newBuilder()
                    .setCheckAllowances(CheckAllowances.newBuilder().setRepair(repair)))
            .build();
    try (RpcClient client = transport.client(node.rpc())) {
      Reply reply = client.call(request, DEADLINE);
      if (reply.getErrno() != 0) {
        host.put("error", reply.getDetail());
      } else {
        AllowancesChecked checked = reply.getHome().getAllowancesChecked();
        host.put("files", checked.getFiles());
        host.put("different", checked.getDifferent());
      }
    } catch (RpcException e) {
      host.put("error", "it does not answer: " + e.getMessage());
    } catch (InterruptedException e) {
      throw new CommandException("the node is being unmounted", e);
    }
    return host;
  }
}
