package io.regionfs.metadata.server.members;

import io.regionfs.base.model.Block;
import io.regionfs.base.model.Errno;
import io.regionfs.metadata.server.term.NodeCalls;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.metadata.state.commands.FixedReplies;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.ProcessSite;
import io.regionfs.proto.Reply;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Decides whether a new process may have the key of a known node. That is right after a restart,
 * and wrong if the state directory was cloned.
 *
 * <table>
 *   <caption>The first row that applies decides</caption>
 *   <tr><td>both processes lock the same file<td>admitted when it asks for the second time
 *   <tr><td>the earlier process still renews its lease<td>refused
 *   <tr><td>a copy of the directory without the memory, unless it has the same name and the earlier
 *       address is vacant<td>refused
 *   <tr><td>the earlier process has left, or its lease has ended<td>admitted
 *   <tr><td>its address is vacant, and it has been silent for a cache lease<td>admitted
 *   <tr><td>otherwise<td>EBUSY: the new process asks again
 * </table>
 *
 * <p>An address is vacant if nobody listens there, or the new process does. If an admission frees
 * locks before the earlier lease has ended, all hosts first close the earlier process's
 * connections: a write that it has sent must not follow those of the locks' next holders.
 */
final class NodeAdmission {
  private static final Duration PROBE = Duration.ofSeconds(1);

  /** Longer, because a late answer leads to a refusal here. */
  private static final Duration PROBE_FOR_COPY = Duration.ofSeconds(4);

  private final Namespace names;
  private final Leases leases;
  private final Duration cacheLease;
  private final @Nullable NodeCalls nodes;

  /** By node: the last process that has asked to follow one with the same lock. */
  private final Map<Integer, FirstAsk> firstAsks = new HashMap<>();

  private record FirstAsk(long process, long replaces, long sequence) {}

  /**
   * @param nodes null: nodes cannot be called
   */
  NodeAdmission(Namespace names, Leases leases, Duration cacheLease, @Nullable NodeCalls nodes) {
    this.names = names;
    this.leases = leases;
    this.cacheLease = cacheLease;
    this.nodes = nodes;
  }

  /** The process that had the key last. */
  private record Holder(int node, AddNode identity, boolean living) {}

  /**
   * To be called after a barrier has passed.
   *
   * @param sequence of the call
   * @param waited since this process was first told to ask again
   * @param propose sends the command of a process that is admitted
   */
  CompletableFuture<Reply> admit(
      AddNode joining,
      long sequence,
      Duration waited,
      Function<AddNode, CompletableFuture<Reply>> propose) {
    for (Nodes.Member member : names.nodes().all()) {
      if (member.isLiving() && haveOtherPages(joining, member.identity())) {
        return refusal(Errno.EINVAL, otherPages(joining, member.identity()));
      }
    }
    Holder holder = holder(joining.getKey());
    if (holder == null || !Nodes.isNewProcess(joining, holder.identity)) {
      return propose.apply(joining);
    }
    AddNode replacing = joining.toBuilder().setReplaces(holder.identity.getIncarnation()).build();
    ProcessSite site = joining.getSite();
    if (!joining.hasSite()) {
      return replace(holder, replacing, propose);
    }
    if (site.getLock() == holder.identity.getSite().getLock()) {
      return !holder.living || firstAsk(holder, replacing, sequence).sequence < sequence
          ? replace(holder, replacing, propose)
          : refusal(Errno.EBUSY, Nodes.stillMember(holder.identity));
    }
    if (hasRenewedWithin(holder, waited.minus(cacheLease.dividedBy(2)))) {
      return refusal(Errno.EPERM, running(holder.identity));
    }
    boolean copy = isCopyWithoutMemory(site, holder.identity);
    if (!copy && !holder.living) {
      return propose.apply(joining);
    }
    if (copy && !joining.getName().equals(holder.identity.getName())) {
      return refusal(Errno.EPERM, copied(holder.identity));
    }
    return isVacant(holder, joining, copy ? PROBE_FOR_COPY : PROBE)
        .thenCompose(vacant -> {
          if (copy && !vacant) {
            return refusal(Errno.EPERM, copied(holder.identity));
          }
          if (!holder.living) {
            return propose.apply(joining);
          }
          return vacant && isSilent(holder)
              ? replace(holder, replacing, propose)
              : refusal(Errno.EBUSY, Nodes.stillMember(holder.identity));
        });
  }

  /**
   * The lock says that one of the two processes has ended, but not which: the join of a killed
   * process can arrive after that of its successor. Only a living one asks again.
   */
  private FirstAsk firstAsk(Holder holder, AddNode joining, long sequence) {
    return firstAsks.merge(
        holder.node,
        new FirstAsk(joining.getIncarnation(), joining.getReplaces(), sequence),
        (known, now) ->
            known.process == now.process && known.replaces == now.replaces ? known : now);
  }

  private CompletableFuture<Reply> replace(
      Holder holder, AddNode joining, Function<AddNode, CompletableFuture<Reply>> propose) {
    if (nodes == null || !holder.living || joining.hasResumption() || !hasLocks(holder)) {
      return propose.apply(joining);
    }
    return nodes
        .fenceAllBut(holder.node, joining.getIncarnation(), othersWithMemory(holder), PROBE)
        .thenCompose(all ->
            all
                ? propose.apply(joining)
                : refusal(Errno.EBUSY, Nodes.stillMember(holder.identity)));
  }

  private boolean hasLocks(Holder holder) {
    return names.inodes().lockMarks().all().anyMatch(mark -> mark.getNode() == holder.node);
  }

  private List<Integer> othersWithMemory(Holder holder) {
    return names.nodes().all().stream()
        .filter(member -> member.isLiving() && !member.identity().getReadOnly())
        .map(Nodes.Member::id)
        .filter(node -> node != holder.node)
        .toList();
  }

  private @Nullable Holder holder(long key) {
    Nodes.Member member = names.nodes().withKey(key);
    return member == null ? null : new Holder(member.id(), member.identity(), member.isLiving());
  }

  private static boolean isCopyWithoutMemory(ProcessSite site, AddNode earlier) {
    return earlier.hasSite()
        && site.getDirectory() != earlier.getSite().getDirectory()
        && !site.getHasMemory();
  }

  private boolean hasRenewedWithin(Holder holder, Duration time) {
    Duration since = leases.sinceRenewal(holder.node);
    return since != null && since.compareTo(time) < 0;
  }

  /** Whether its cache lease has ended. A process that could reach the service would have one. */
  private boolean isSilent(Holder holder) {
    Duration age = leases.age(holder.node);
    return age != null && age.compareTo(cacheLease) >= 0;
  }

  private CompletableFuture<Boolean> isVacant(Holder holder, AddNode joining, Duration deadline) {
    boolean taken = joining.getRpcAddress().equals(holder.identity.getRpcAddress());
    return taken || nodes == null
        ? CompletableFuture.completedFuture(taken)
        : nodes.nobodyListens(holder.identity, deadline);
  }

  private static String running(AddNode holder) {
    return "this state directory has the identity of "
        + described(holder)
        + ", which is running: give this host an empty state directory (--state-dir)";
  }

  private static String copied(AddNode holder) {
    return "this state directory is a copy of that of "
        + described(holder)
        + ", and the memory of its files is not here: give this host an empty state directory"
        + " (--state-dir), or, if that host is gone for good, remove it with 'regionfs host forget'";
  }

  private static String described(AddNode node) {
    return "host " + node.getName() + " at " + node.getRpcAddress();
  }

  /** Mounts with different pages have never been tried together. A program maps no pages. */
  private static boolean haveOtherPages(AddNode one, AddNode other) {
    return one.getPageBytes() != other.getPageBytes()
        && one.getKey() != other.getKey()
        && !one.getProgram()
        && !other.getProgram();
  }

  private static String otherPages(AddNode joining, AddNode member) {
    return "this host's kernel has pages of %d KiB, and that of %s has %d KiB: use hosts with one size of pages"
        .formatted(pageKib(joining), member.getName(), pageKib(member));
  }

  private static int pageKib(AddNode node) {
    return Math.max(node.getPageBytes(), Block.BYTES) >> 10;
  }

  private static CompletableFuture<Reply> refusal(Errno errno, String detail) {
    return CompletableFuture.completedFuture(FixedReplies.refusal(errno, detail));
  }
}
