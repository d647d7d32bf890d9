package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.NodeId;
import io.regionfs.metadata.state.records.FileAllowance;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.Allowance;
import io.regionfs.proto.AllowanceList;
import io.regionfs.proto.AllowancesQuery;
import io.regionfs.proto.PartAllowance;
import io.regionfs.proto.Reply;
import io.regionfs.proto.RequestAllowance;
import java.util.List;
import java.util.stream.IntStream;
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

  public AllowanceCommands(Inodes inodes, Nodes nodes) {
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
    Part part = partOf(inodes.get(ask.getInode()), ask.getHost());
    if (part == null) {
      return notPrimary(ask);
    }
    PartAllowance now = shareOf(part);
    return now.hasBytes() && now.getBytes() == ask.getMost() && !now.getAhead()
        ? reply(Allowance.newBuilder().setBytes(now.getBytes()))
        : null;
  }

  /** One of so many parts of a file. */
  private record Part(Inode file, int index, int count) {}

  /**
   * The part whose primary a host is; null if there is none.
   *
   * @param host 0: an older node, which knows only allowances of whole files
   */
  private static @Nullable Part partOf(Inode file, int host) {
    if (host == 0) {
      return new Part(file, 0, 1);
    }
    int index = file.layout().primaries().indexOf(new NodeId(host));
    return index < 0 ? null : new Part(file, index, file.layout().parts().size());
  }

  private FileAllowance allowanceOf(Part part) {
    FileAllowance all = quotas.allowances().get(part.file);
    return part.count == 1 ? FileAllowance.of(all.bytes(), all.ahead()) : all;
  }

  private PartAllowance shareOf(Part part) {
    return allowanceOf(part).part(part.index, part.count);
  }

  private void allow(Part part, long bytes, boolean ahead) {
    quotas.allow(part.file, allowanceOf(part).with(part.index, part.count, bytes, ahead));
  }

  /** A late report of a former primary must not replace that of its successor. */
  private Reply notPrimary(RequestAllowance ask) {
    return ask.getLeast() <= ask.getHeld()
        ? reply(Allowance.newBuilder().setBytes(ask.getHeld()))
        : FixedReplies.refusal(Errno.EBUSY, "node " + ask.getHost() + " is no primary of the file");
  }

  private Reply reply(Allowance.Builder allowance) {
    return Reply.newBuilder().setAllowance(allowance.setQuotasVersion(quotas.version())).build();
  }

  /**
   * The home gets what it needs, and of what it will need soon at most an eighth of what is left
   * then. So near the limit it gets only what it needs, after few requests. If there is no room, it
   * keeps what it has.
   */
  public Reply request(RequestAllowance ask) {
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
    Part part = partOf(inode, ask.getHost());
    if (part == null) {
      return notPrimary(ask);
    }
    if (!quotas.isEnforced()) { // the home has taken it from its HostAllowances
      allow(part, ask.getLeast(), false);
      return reply(Allowance.newBuilder().setBytes(ask.getLeast()));
    }
    if (!shareOf(part).hasBytes()) {
      allow(part, ask.getHeld(), false);
    }
    List<Quota> limiting = quotas.quotas(inode.quota, inode.uid);
    long now = shareOf(part).getBytes();
    long most = now + quotas.left(limiting).bytes();
    long bytes = Math.max(now, ask.getHeld());
    if (ask.getLeast() <= Math.max(now, most)) {
      long ahead = Math.max(0, most - ask.getLeast()) / PART_AHEAD / STEP_AHEAD * STEP_AHEAD;
      bytes = Math.min(ask.getMost(), ask.getLeast() + ahead);
    }
    allow(part, bytes, bytes > ask.getLeast());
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
        .filter(this::isAheadAtLivingHost)
        .anyMatch(
            inode -> quotas.quotas(inode.quota, inode.uid).stream().anyMatch(limiting::contains));
  }

  private boolean isAheadAtLivingHost(Inode file) {
    List<NodeId> primaries = file.layout().primaries();
    List<PartAllowance> parts = quotas.allowances().get(file).parts();
    return parts.isEmpty()
        ? nodes.isLiving(file.home())
        : IntStream.range(0, Math.min(parts.size(), primaries.size()))
            .anyMatch(i -> parts.get(i).getAhead() && nodes.isLiving(primaries.get(i).value()));
  }

  public Reply list(AllowancesQuery query) {
    AllowanceList.Builder list = AllowanceList.newBuilder().setLast(query.getAfter());
    if (query.getAll()) {
      listAll(query, list);
    } else {
      for (long id : quotas.allowances().after(query.getAfter())) {
        if (list.getInodesCount() == MOST_AT_ONCE) {
          list.setMore(true);
          break;
        }
        add(list, inodes.get(id), query);
      }
    }
    return Reply.newBuilder().setAllowances(list).build();
  }

  /** A share that was not reported yet is due, but cannot be compared. */
  private void add(AllowanceList.Builder list, Inode inode, AllowancesQuery query) {
    list.setLast(inode.id);
    Part part = partOf(inode, query.getHome());
    if (part != null && (query.getAll() ? shareOf(part).hasBytes() : mayDiffer(inode))) {
      list.addInodes(inode.id).addBytes(shareOf(part).getBytes());
    }
  }

  /** Whether the hosts of a file with an entry may use another amount than counts. */
  private boolean mayDiffer(Inode file) {
    FileAllowance allowance = quotas.allowances().get(file);
    return allowance.parts().isEmpty()
        || allowance.awaitsReports()
        || file.isAtHome()
        || allowance.bytes() != file.allocatedBytes();
  }

  /** Examines a part of the inodes, so that commands can run in between. */
  private void listAll(AllowancesQuery query, AllowanceList.Builder list) {
    int examined = 0;
    Inode next = inodes.table().after(query.getAfter());
    while (next != null && examined++ < MOST_AT_ONCE) {
      list.setLast(next.id);
      if (quotas.limitBytes(next)) {
        add(list, next, query);
      }
      next = inodes.table().after(next.id);
    }
    list.setMore(next != null);
  }
}
