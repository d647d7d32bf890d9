package io.regionfs.metadata.server.leases;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.server.term.ServiceMetrics;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.Namespace;
import io.regionfs.net.rpc.RpcTransport;
import io.regionfs.proto.Attributes;
import io.regionfs.proto.DirectoryEntry;
import io.regionfs.proto.FileRights;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Grant;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Request;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the leases that go with a reply, for one term. The caller has checked that no change of
 * what the reply shows is pending.
 *
 * <p>A lease serves the several requests of one system call, so it is worth its recall even if the
 * inode keeps changing.
 */
final class Grants {
  private static final int BYTES_PER_GRANT = 10;
  private static final int ENVELOPE_BYTES = 64;

  private final TermEventLoop term;
  private final GrantTable table;
  private final RecallTracker recalls;
  private final UnloggedOpens opens;
  private final ServiceMetrics metrics;
  private int endedHomes;

  Grants(
      TermEventLoop term,
      GrantTable table,
      RecallTracker recalls,
      UnloggedOpens opens,
      ServiceMetrics metrics) {
    this.term = term;
    this.table = table;
    this.recalls = recalls;
    this.opens = opens;
    this.metrics = metrics;
  }

  /** Later grants tell that the pages from earlier leases may show lost bytes. */
  void onHomeEnded() {
    endedHomes++;
  }

  /** Adds the leases to the answer to a query. */
  Reply withLeases(Namespace names, Request request, Reply reply) {
    LeaseHolder holder = holder(names, request);
    if (holder == null) {
      return reply;
    }

    Attributes shown = reply.getAttributes();
    long file = shown.getType() == FileType.FILE_TYPE_FILE ? shown.getInode() : 0;
    List<Long> wanted = new ArrayList<>(AffectedInodes.keepable(names, request.getQuery(), reply));
    wanted.remove(Long.valueOf(file));
    FileRights rights = file == 0 ? null : names.rightsOf(file, holder.node());
    if (rights != null
        && (!rights.getOthersWrite() || wantsWritten(request, holder, file, rights))) {
      wanted.add(file);
    }
    addWrittenByOthers(wanted, names, reply, holder);
    if (wanted.isEmpty()) {
      return reply;
    }
    Grant.Builder grant = grant(names, holder, wanted, roomBeside(reply), reply.hasPage());
    if (rights != null) {
      grant.setRights(rights);
    }
    return reply.toBuilder().setGrant(grant).build();
  }

  /**
   * Adds the listed files that others write. A page has no rights, so it leaves out those that the
   * node has open.
   */
  private static void addWrittenByOthers(
      List<Long> wanted, Namespace names, Reply reply, LeaseHolder holder) {
    for (DirectoryEntry entry : reply.getPage().getEntriesList()) {
      FileRights rights =
          entry.getAttributes().getAtHome()
              ? names.rightsOf(entry.getInode(), holder.node())
              : null;
      if (rights != null && rights.getLogged() == FileRights.Logged.LOGGED_NOTHING) {
        wanted.add(entry.getInode());
      }
    }
  }

  /**
   * Whether a node gets a lease on a file that others write. Their close will recall it, so a mere
   * look at its name brings none. Nodes of 0.4.0 would cache its pages.
   */
  private boolean wantsWritten(Request request, LeaseHolder holder, long file, FileRights rights) {
    return request.getLeaseTerm() != 0
        && (!request.getQuery().hasLookup()
            || rights.getLogged() != FileRights.Logged.LOGGED_NOTHING
            || table.contains(file, holder.number()));
  }

  /** A page has left room for its grants. */
  private static int roomBeside(Reply reply) {
    if (reply.hasAttributes()) {
      return Integer.MAX_VALUE;
    }
    int most = reply.hasPage() ? RpcTransport.MAX_CALL_BYTES : RpcTransport.MAX_MESSAGE_BYTES;
    return (most - ENVELOPE_BYTES - reply.getSerializedSize()) / BYTES_PER_GRANT;
  }

  /** Adds to the reply to a command a lease on the inode that the kernel asks for next. */
  Reply withLeaseOnFile(Namespace names, Request request, CommandDescription command, Reply reply) {
    boolean wanted = command.is(Trait.LEASES_FILE) && request.getLeaseTerm() != 0;
    LeaseHolder holder = wanted ? holder(names, request) : null;
    Attributes next = holder == null ? null : usedNext(names, request, command, reply);
    if (holder == null || next == null) {
      return reply;
    }
    FileRights rights =
        next.getType() == FileType.FILE_TYPE_FILE
            ? names.rightsOf(next.getInode(), holder.node())
            : FileRights.getDefaultInstance();
    if (rights == null) {
      return reply;
    }
    Grant.Builder grant = grant(names, holder, List.of(next.getInode()), 1, false);
    return grant.getInodesCount() == 0
        ? reply
        : reply.toBuilder().setGrant(grant.setRights(rights).setFile(next)).build();
  }

  /**
   * The command's file, or the directory that it has made or that another host has made first. Null
   * if there is none.
   */
  private @Nullable Attributes usedNext(
      Namespace names, Request request, CommandDescription command, Reply reply) {
    boolean done = reply.getErrno() == 0;
    ChangedName name = command.subject() == 0 ? command.target() : null;
    if (name != null && names.inodes().delegations().isDelegated(name.directory())) {
      return null;
    }
    Attributes found = names.attributesOf(name == null ? command.subject() : names.numberOf(name));
    if (name != null && command.operation().getCreate().getType() == FileType.FILE_TYPE_DIRECTORY) {
      boolean exists =
          (done || reply.getErrno() == Errno.EEXIST.code())
              && found.getType() == FileType.FILE_TYPE_DIRECTORY;
      // The lease covers the name, which a pending change of the parent may have made.
      return exists && recalls.holdOn(name.directory()) == null ? found : null;
    }
    return done && found.getType() == FileType.FILE_TYPE_FILE && isStillUsed(request, reply, found)
        ? found
        : null;
  }

  /** False if name or file have changed since, or if the command has closed the file. */
  private static boolean isStillUsed(Request request, Reply reply, Attributes now) {
    long file = now.getInode();
    return reply.hasAttributes()
        ? reply.getAttributes().getInode() == file
            && reply.getAttributes().getCtime().equals(now.getCtime())
        : request.getForgottenList().contains(file)
            && request.getOperation().getCloses().getClosesList().stream()
                .noneMatch(close -> close.getInode() == file);
  }

  private @Nullable LeaseHolder holder(Namespace names, Request request) {
    LeaseHolder holder = recalls.grantee(request.getNode(), term.now());
    return holder != null && names.nodes().isLiving(holder.node()) ? holder : null;
  }

  private Grant.Builder grant(
      Namespace names, LeaseHolder holder, List<Long> inodes, int most, boolean listed) {
    Grant.Builder grant =
        Grant.newBuilder()
            .setTerm(term.number())
            .setScarce(table.lacksRoom())
            .setEndedHomes(endedHomes);
    Set<Long> fenced = opens.fenced(names, holder.node());
    for (long inode : inodes) {
      if (grant.getInodesCount() < most
          && !fenced.contains(inode)
          && !names.inodes().delegations().isDelegated(inode)
          && recalls.holdOn(inode) == null
          && add(names, inode, holder, listed)) {
        grant.addInodes(inode);
      }
    }
    metrics.granted(grant.getInodesCount());
    return grant;
  }

  private boolean add(Namespace names, long inode, LeaseHolder holder, boolean listed) {
    return (names.isSealedOrCached(inode) && table.addToRange(inode, holder.number()))
        || ((!listed || table.hasRoomForListed() || names.isDirectory(inode))
            && table.add(inode, holder.number()));
  }
}
