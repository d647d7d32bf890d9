package io.regionfs.memory.replication;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.memory.store.BackupReplicas;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.proto.AdoptCopy;
import io.regionfs.proto.BeginPart;
import io.regionfs.proto.CopyAdopted;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.JournalCall;

/** Lets other hosts make, adopt and journal their backups at this host. */
public final class IncomingReplicas {
  private final LentMemory memory;
  private final Replicator replicator;
  private final LayoutService layoutService;
  private final HeldJournals journals;

  IncomingReplicas(
      LentMemory memory,
      Replicator replicator,
      LayoutService layoutService,
      HeldJournals journals) {
    this.memory = memory;
    this.replicator = replicator;
    this.layoutService = layoutService;
    this.journals = journals;
  }

  /** Answers a node whose journal this host has, or is to have. */
  public HomeReply journal(JournalCall call) {
    HomeReply reply = journals.answer(call);
    replicator.watch();
    return reply;
  }

  /** Whether this host has backups of files, or a journal that may make some. */
  boolean hasAny() {
    return holdsJournals() || !memory.heldCopies().all().isEmpty();
  }

  /** Makes the backups here current. To be called before anybody asks whether there is one. */
  public void catchUp() {
    journals.catchUp();
  }

  /**
   * As {@link #catchUp()}, before the backup of a file is used.
   *
   * @throws FsException ENOSPC if the backup lacks a change
   */
  public void catchUp(InodeId inode) {
    catchUp();
    if (journals.isBehind(inode)) {
      throw new FsException(Errno.ENOSPC, "the host has no room for its backup of file " + inode);
    }
  }

  /** If not, {@link #catchUp()} has nothing to do, and does not wait. */
  public boolean holdsJournals() {
    return !journals.isEmpty();
  }

  HeldJournals journals() {
    return journals;
  }

  /** Begins an empty backup for another host's region. */
  public void makeBackup(InodeId inode, long number, NodeId primary) {
    LentRegion stale = memory.findOrNull(inode);
    BackupReplicas held = memory.heldCopies();
    BackupReplicas.Held seen = held.all().get(inode);
    if (stale != null || held.isOfAnother(inode, primary) || held.isCandidate(inode)) {
      requirePrimary(inode, primary);
    }
    boolean _ =
        held.unlessReplaced(
            inode,
            seen,
            () -> {
              memory.makeBackup(inode, number, primary, stale);
              return true;
            });
    replicator.watch();
  }

  /** As {@link io.regionfs.memory.Regions#beginPart}. */
  public void beginPart(InodeId inode, long number, BeginPart ask) {
    if (ask.getRenews()) {
      memory.heldCopies().renewPending(inode, ask.getLayoutVersion());
      return;
    }
    BackupReplicas.Held former = memory.heldCopies().all().get(inode);
    if (former != null && former.number() == number) {
      return; // the call was repeated
    }
    replicator.failover().settlePending(inode);
    Layout layout = layoutService.attributes(inode).layout();
    if (layout.version() + 1 != ask.getLayoutVersion()
        || layout.partOf(layoutService.self()) >= 0) {
      throw new FsException(Errno.ESTALE, "the layout of file " + inode + " has changed");
    }
    memory.beginPart(inode, number, ask.getLayoutVersion(), ask.getBytes());
    replicator.watch();
  }

  /** As {@link BackupReplicas#adopt}. */
  public CopyAdopted adoptBackup(InodeId inode, long number, AdoptCopy ask) {
    BackupReplicas held = memory.heldCopies();
    BackupReplicas.Held seen = held.all().get(inode);
    requirePrimary(inode, new NodeId(ask.getHome()));
    replicator.watch();
    return held.unlessReplaced(inode, seen, () -> held.adopt(inode, number, ask));
  }

  /**
   * Makes sure that a host may replace what this host has of a file. A host that was cut off may
   * believe that it is still a primary, and this host may have another part.
   */
  private void requirePrimary(InodeId inode, NodeId host) {
    replicator.failover().settlePending(inode);
    Layout layout = layoutService.attributes(inode).layout();
    if (layout.roleOf(host) != ReplicaSet.Role.PRIMARY) {
      throw new FsException(
          Errno.ESTALE, "region " + inode + " is at host " + layout.home() + ", not at " + host);
    }
    LayoutSteps.requireNoOtherPart(layout, layoutService.self(), layout.partOf(host));
  }

  /** As {@link Failover#expect}. */
  public void expectedAsPrimary(InodeId inode) {
    replicator.failover().expect(inode);
  }
}
