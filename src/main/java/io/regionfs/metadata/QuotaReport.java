package io.regionfs.metadata;

import io.regionfs.proto.QuotaList;
import io.regionfs.proto.QuotaUse;
import io.regionfs.proto.QuotasQuery;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * All quotas with their use.
 *
 * @param unaware the names of living nodes that do not know the present quotas yet. They may still
 *     create files for users that have a quota now.
 */
public record QuotaReport(List<Use> quotas, List<String> unaware) {
  /**
   * One quota.
   *
   * @param directory the inode number; 0: this is the quota of a user
   * @param path of the directory, from the root of the filesystem; empty if it was removed and is
   *     still open
   * @param maxFiles 0: any number
   * @param maxBytes 0: any amount
   * @param bytes the memory that files use or may use
   */
  public record Use(
      long directory,
      String path,
      int user,
      long maxFiles,
      long files,
      long maxBytes,
      long bytes) {}

  /** Asks for one part after the other. */
  public static QuotaReport of(Function<QuotasQuery, QuotaList> service) {
    List<Use> all = new ArrayList<>();
    QuotasQuery.Builder query = QuotasQuery.newBuilder();
    QuotaList part;
    do {
      part = service.apply(query.build());
      for (QuotaUse use : part.getQuotasList()) {
        all.add(use(use));
        query.setAfterDirectory(Math.max(query.getAfterDirectory(), use.getDirectory()));
        query.setAfterUser(use.getUser());
      }
    } while (part.getMore());
    return new QuotaReport(List.copyOf(all), part.getUnawareList());
  }

  public static Use use(QuotaUse use) {
    return new Use(
        use.getDirectory(),
        use.getPath().toStringUtf8(),
        use.getUser(),
        use.getMaxInodes(),
        use.getInodes(),
        use.getMaxBytes(),
        use.getBytes());
  }
}
