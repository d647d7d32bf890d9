package io.regionfs.metadata.state.records;

import io.regionfs.metadata.state.records.Quota.Use;
import io.regionfs.proto.HostAllowance;
import io.regionfs.proto.HostAllowanceList;
import io.regionfs.proto.QuotaAmount;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.function.Predicate;
import java.util.function.ToLongFunction;

/**
 * The inodes and bytes that quotas reserve for nodes with delegated directories. A node creates and
 * writes files within its allowance without asking. Nobody else gets that room.
 *
 * <p>With each batch of commands, the node states what it keeps. So one log entry turns a part of
 * the allowance into use, and a repeated batch does no harm.
 */
public final class HostAllowances {
  /** A node gets at most this fraction of a quota's room ahead of its need. */
  private static final int PART_AHEAD = 8;

  private final Quotas quotas;
  private final TreeMap<Integer, List<HostAllowance>> byNode = new TreeMap<>();

  HostAllowances(Quotas quotas) {
    this.quotas = quotas;
  }

  /** What a quota reserves for all nodes. */
  Use reservedOf(Quota quota) {
    Use reserved = Use.NONE;
    for (List<HostAllowance> ofNode : byNode.values()) {
      for (HostAllowance allowance : ofNode) {
        if (quotasOf(allowance).contains(quota)) {
          reserved = reserved.plus(use(allowance.getReserved()));
        }
      }
    }
    return reserved;
  }

  /** The allowances of a node for which one of the chosen quotas reserves room. */
  public List<HostAllowance> of(int node, Predicate<Quota> chosen) {
    return byNode.getOrDefault(node, List.of()).stream()
        .filter(allowance -> quotasOf(allowance).stream().anyMatch(chosen))
        .toList();
  }

  private List<Quota> quotasOf(HostAllowance allowance) {
    return quotas.quotas(allowance.getQuota(), allowance.getUser());
  }

  /** Replaces a node's allowances by those that it keeps, and raises them as far as possible. */
  public HostAllowanceList renew(int node, HostAllowanceList asked) {
    List<HostAllowance> kept = new ArrayList<>(asked.getAllowancesList());
    byNode.put(node, kept);
    HostAllowanceList.Builder answer =
        HostAllowanceList.newBuilder().setQuotasVersion(quotas.version());
    for (int i = 0; i < kept.size(); i++) {
      HostAllowance raised = raised(kept.get(i));
      kept.set(i, raised);
      answer.addAllowances(
          raised.toBuilder()
              .setLimitsBytes(quotas.limitBytes(raised.getQuota(), raised.getUser())));
    }
    kept.removeIf(allowance -> use(allowance.getReserved()).equals(Use.NONE));
    if (kept.isEmpty()) {
      end(node);
    }
    return answer.build();
  }

  private HostAllowance raised(HostAllowance ask) {
    Use left = quotas.left(quotasOf(ask));
    QuotaAmount.Builder reserved =
        QuotaAmount.newBuilder()
            .setInodes(raised(ask, QuotaAmount::getInodes, left.inodes()))
            .setBytes(raised(ask, QuotaAmount::getBytes, left.bytes()));
    return QuotaScope.of(ask).allowance().setReserved(reserved).build();
  }

  private static long raised(HostAllowance ask, ToLongFunction<QuotaAmount> amount, long left) {
    long kept = amount.applyAsLong(ask.getReserved());
    long least = amount.applyAsLong(ask.getLeast());
    long room = kept + Math.max(0, Math.min(left, Long.MAX_VALUE - kept));
    long ahead = Math.min(amount.applyAsLong(ask.getMost()), room / PART_AHEAD);
    return least > room ? kept : Math.max(kept, Math.max(least, ahead));
  }

  private static Use use(QuotaAmount amount) {
    return new Use(amount.getInodes(), amount.getBytes());
  }

  /** The node sends no more commands that use its allowances. */
  public void end(int node) {
    byNode.remove(node);
  }

  void addTo(Fingerprint print) {
    records().forEach(record -> print.add(record.toByteString()));
  }

  public List<HostAllowanceList> records() {
    List<HostAllowanceList> records = new ArrayList<>();
    byNode.forEach((node, all) ->
        records.add(HostAllowanceList.newBuilder().setNode(node).addAllAllowances(all).build()));
    return records;
  }

  public void restore(HostAllowanceList record) {
    byNode.put(record.getNode(), record.getAllowancesList());
  }

  public void checkInvariants(Delegations delegations) {
    byNode.forEach((node, all) -> {
      assert delegations.hasOpenJournal(node)
          : "node " + node + " has allowances that no journal would return";
      assert all.stream().map(QuotaScope::of).distinct().count() == all.size()
          : "node " + node + " has two allowances for the same files: " + all;
      for (HostAllowance one : all) {
        assert one.getReserved().getInodes() >= 0 && one.getReserved().getBytes() >= 0
            : "node " + node + " has overdrawn " + one;
      }
    });
  }
}
