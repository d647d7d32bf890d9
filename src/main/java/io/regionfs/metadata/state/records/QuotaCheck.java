package io.regionfs.metadata.state.records;

import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.state.records.Inodes.Step;
import io.regionfs.metadata.state.records.Quota.Use;
import io.regionfs.proto.QuotaDifference;
import io.regionfs.proto.QuotasChecked;
import io.regionfs.proto.Reply;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * Counts everything again and compares it with what the quotas say. They only differ after an error
 * in this program.
 */
public final class QuotaCheck {
  private final Inodes inodes;
  private final Quotas quotas;
  private final boolean repair;
  private final Map<Quota, Use> counted = new HashMap<>();
  private long misplaced;

  private QuotaCheck(Inodes inodes, boolean repair) {
    this.inodes = inodes;
    this.quotas = inodes.quotas();
    this.repair = repair;
  }

  /**
   * @param repair whether to replace what is wrong; only a command may do so
   */
  public static Reply run(Inodes inodes, boolean repair) {
    QuotaCheck check = new QuotaCheck(inodes, repair);
    check.compareWithNames();
    check.count();
    return check.compare();
  }

  /** Whether what has one name counts for the nearest quota above this name. */
  private void compareWithNames() {
    inodes.walkBelow(
        inodes.directory(InodeId.ROOT.value()),
        (parent, entry, inode) -> {
          compare(inode, quotas.within(parent));
          return Step.ENTER;
        });
  }

  private void compare(Inode inode, long nearest) {
    Quota own = inode.isDirectory() ? quotas.find(inode.id) : null;
    boolean placed =
        (inode.quota == nearest || (!inode.isDirectory() && inode.links > 1))
            && (own == null || own.above == nearest);
    if (placed) {
      return;
    }
    misplaced++;
    if (repair) {
      inodes.recharge(inode, nearest);
      if (own != null) {
        own.above = nearest;
      }
    }
  }

  private void count() {
    Map<Long, Use> byNearest = new HashMap<>();
    for (Inode one = inodes.table().after(0); one != null; one = inodes.table().after(one.id)) {
      if (one.quota != 0) {
        byNearest.merge(one.quota, quotas.use(one), Use::plus);
      }
      Quota own = quotas.ofUser(one.uid);
      if (own != null) {
        counted.merge(own, quotas.use(one), Use::plus);
      }
    }
    byNearest.forEach((nearest, use) ->
        quotas.chain(nearest).forEach(quota -> counted.merge(quota, use, Use::plus)));
  }

  private Reply compare() {
    QuotasChecked.Builder report =
        QuotasChecked.newBuilder().setInodes(inodes.count()).setMisplaced(misplaced);
    for (Quota quota : List.copyOf(quotas.all())) {
      Use use = counted.getOrDefault(quota, Use.NONE);
      if (!use.equals(quota.use())) {
        report.addDifferences(
            QuotaDifference.newBuilder()
                .setQuota(quota.record())
                .setInodes(use.inodes())
                .setBytes(use.bytes()));
        if (repair) {
          quota.count(use.minus(quota.use()), 1);
        }
      }
    }
    return Reply.newBuilder().setQuotasChecked(report).build();
  }
}
