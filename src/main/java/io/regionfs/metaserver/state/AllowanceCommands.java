package io.regionfs.metaserver.state;

import io.regionfs.model.Errno;
import io.regionfs.proto.Allowance;
import io.regionfs.proto.AllowanceList;
import io.regionfs.proto.AllowancesQuery;
import io.regionfs.proto.Reply;
import io.regionfs.proto.RequestAllowance;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Decides how much memory homes may use for files whose memory is limited by a quota. */
public final class AllowanceCommands {
  /** More than any file can use, with what is asked for ahead. */
  private static final long MOST_BYTES = 1L << 50;

  private static final int PART_AHEAD = 8;

  /** Less than this is not worth to be given back. */
  private static final long STEP_AHEAD = 64 << 10;

  private static final int MOST_AT_ONCE = 50_000;

  private final Inodes inodes;
  private final Quotas quotas;
  private final Nodes nodes;

  AllowanceCommands(Inodes inodes, Nodes nodes) {
    this.inodes = inodes;
    this.nodes = nodes;
    this.quotas = inodes.quotas();
  }

  /** Whether a quota limits the memory of this file. It does not for a file that was removed. */
  private boolean isLimited(long id) {
    Inode inode = inodes.find(id);
    return inode != null && quotas.limitBytes(inode);
  }

  private Reply unlimited() {
    return reply(Allowance.newBuilder().setUnlimited(true));
  }

  /** The reply, if the request changes nothing; otherwise null. */
  public @Nullable Reply known(RequestAllowance ask) {
    if (!isLimited(ask.getInode())) {
      return unlimited();
    }
    long bytes = ask.getMost();
    return quotas.allowances().isExactly(inodes.get(ask.getInode()), bytes)
        ? reply(Allowance.newBuilder().setBytes(bytes))
        : null;
  }

  private Reply reply(Allowance.Builder allowance) {
    return Reply.newBuilder().setAllowance(allowance.setQuotasVersion(quotas.version())).build();
  }

  /**
   * The home gets what it needs, and of what it will need soon at most an eighth of what is left
   * then. So near the limit it gets only what it needs, after few requests. If there is no room, it
   * keeps what it has.
   */
  Reply request(RequestAllowance ask) {
    if (!isLimited(ask.getInode())) {
      return unlimited();
    }
    boolean ordered =
        ask.getHeld() >= 0
            && ask.getHeld() <= ask.getLeast()
            && ask.getLeast() <= ask.getMost()
            && ask.getMost() <= MOST_BYTES;
    if (!ordered) {
      throw new RefusedException(Errno.EPROTO, "no possible amounts of memory");
    }
    Inode inode = inodes.get(ask.getInode());
    List<Quota> limiting = quotas.quotas(inode.quota, inode.uid);
    long now = quotas.allowances().of(inode);
    if (!quotas.isEnforced()) { // the home has taken it from its HostAllowances
      quotas.allow(inode, ask.getLeast(), false);
      return reply(Allowance.newBuilder().setBytes(ask.getLeast()));
    }
    long most = now + quotas.left(limiting).bytes();
    long bytes = Math.max(now, ask.getHeld());
    if (ask.getLeast() <= Math.max(now, most)) {
      long ahead = Math.max(0, most - ask.getLeast()) / PART_AHEAD / STEP_AHEAD * STEP_AHEAD;
      bytes = Math.min(ask.getMost(), ask.getLeast() + ahead);
    }
    quotas.allow(inode, bytes, bytes > ask.getLeast());
    return reply(
        Allowance.newBuilder()
            .setBytes(bytes)
            .setOthersAhead(bytes < ask.getLeast() && isAnyAhead(limiting)));
  }

  /** Whether a home may soon give something back that counts for one of these quotas. */
  private boolean isAnyAhead(List<Quota> limiting) {
    for (int node : inodes.delegations().busy()) {
      if (nodes.isLiving(node)
          && quotas.hosts().of(node, limiting::contains).stream()
              .anyMatch(one -> one.getReserved().getBytes() > 0)) {
        return true;
      }
    }
    return quotas.allowances().ahead().stream()
        .map(inodes::get)
        .filter(inode -> nodes.isLiving(inode.home()))
        .anyMatch(
            inode -> quotas.quotas(inode.quota, inode.uid).stream().anyMatch(limiting::contains));
  }

  Reply list(AllowancesQuery query) {
    AllowanceList.Builder list = AllowanceList.newBuilder().setLast(query.getAfter());
    if (query.getAll()) {
      listAll(query, list);
    } else {
      for (long id : quotas.allowances().after(query.getAfter())) {
        if (list.getInodesCount() == MOST_AT_ONCE) {
          list.setMore(true);
          break;
        }
        add(list, inodes.get(id), query.getHome());
      }
    }
    return Reply.newBuilder().setAllowances(list).build();
  }

  private void add(AllowanceList.Builder list, Inode inode, int home) {
    list.setLast(inode.id);
    if (inode.home() == home) {
      list.addInodes(inode.id).addBytes(quotas.allowances().of(inode));
    }
  }

  /** Examines a part of the inodes, so that commands can run in between. */
  private void listAll(AllowancesQuery query, AllowanceList.Builder list) {
    int examined = 0;
    Inode next = inodes.table().after(query.getAfter());
    while (next != null && examined++ < MOST_AT_ONCE) {
      list.setLast(next.id);
      if (quotas.limitBytes(next)) {
        add(list, next, query.getHome());
      }
      next = inodes.table().after(next.id);
    }
    list.setMore(next != null);
  }
}
