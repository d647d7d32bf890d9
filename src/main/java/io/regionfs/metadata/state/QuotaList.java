package io.regionfs.metadata.state;

import com.google.protobuf.ByteString;
import io.regionfs.metadata.state.commands.DirectoryPaths;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.proto.QuotasQuery;
import io.regionfs.proto.Reply;
import java.util.List;

/** Lists the quotas with their use, and with the paths of the directories. */
final class QuotaList {
  /** With the longest usual paths, so many fit into one call. */
  static final int MOST_AT_ONCE = 1_000;

  private QuotaList() {}

  static Reply answer(Inodes inodes, QuotasQuery query) {
    List<Quota> found =
        inodes.quotas().all().stream()
            .filter(Quota::isLimited)
            .filter(quota -> isAfter(quota, query))
            .limit(MOST_AT_ONCE + 1L)
            .toList();
    boolean more = found.size() > MOST_AT_ONCE;
    return list(inodes, more ? found.subList(0, MOST_AT_ONCE) : found, more);
  }

  private static boolean isAfter(Quota quota, QuotasQuery query) {
    return quota.directory == 0
        ? Integer.compareUnsigned(quota.user, query.getAfterUser()) > 0
        : query.getAfterUser() == 0 && quota.directory > query.getAfterDirectory();
  }

  private static Reply list(Inodes inodes, List<Quota> quotas, boolean more) {
    DirectoryPaths paths =
        new DirectoryPaths(inodes, quotas.stream().map(quota -> quota.directory).toList());
    io.regionfs.proto.QuotaList.Builder list =
        io.regionfs.proto.QuotaList.newBuilder().setMore(more);
    for (Quota quota : quotas) {
      ByteString path = quota.directory == 0 ? ByteString.EMPTY : paths.of(quota.directory);
      list.addQuotas(quota.record().toBuilder().setPath(path));
    }
    return Reply.newBuilder().setQuotas(list).build();
  }
}
