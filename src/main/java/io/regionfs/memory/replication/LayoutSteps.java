package io.regionfs.memory.replication;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.NotPrimaryException;
import io.regionfs.base.model.ReplicaSet;
import io.regionfs.base.model.StaleLayoutException;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The changes that this host makes to the replica set of its part of a file. Repair, migration and
 * fail-over consist of these steps. Each is one command that names the version it expects, so a
 * command that arrives late changes nothing.
 *
 * <p>All steps fail with ESTALE if this host does not have the role that they need.
 */
record LayoutSteps(LayoutService homes) {
  /** The replica set in which this host has a role. */
  ReplicaSet ownPart(Layout layout) {
    return layout.part(layout.partOf(homes.self()));
  }

  boolean isPrimaryIn(Layout layout) {
    return layout.roleOf(homes.self()) == ReplicaSet.Role.PRIMARY;
  }

  /** The primary reserves a host for a new backup. EBUSY if that has another part of the file. */
  void addSyncing(InodeId inode, NodeId host) {
    var _ =
        update(
            inode,
            false,
            layout -> {
              Layout next = asPrimary(layout, part -> part.withSyncing(host));
              requireNoOtherPart(layout, host, layout.partOf(homes.self()));
              return next;
            });
  }

  static void requireNoOtherPart(Layout layout, NodeId host, int part) {
    if (layout.partOf(host) >= 0 && layout.partOf(host) != part) {
      throw new FsException(Errno.EBUSY, "the new home has other stripes of the file");
    }
  }

  /**
   * The primary says which backups are in sync, and drops all that it does not have any more.
   *
   * <p>A backup becomes listed only during the lease under which it was made. After that lease, its
   * host may raise the version and drop it.
   *
   * @param backups all that it has, in sync or not
   * @return the hosts that the layout has in sync now
   * @throws NotPrimaryException instead of ESTALE. This step is a part of a program's change, which
   *     is then repeated at the new primary.
   */
  List<NodeId> setBackups(InodeId inode, List<Backup> backups) {
    List<NodeId> hosts = backups.stream().map(Backup::host).toList();
    Attributes file =
        update(
            inode,
            false,
            layout -> {
              if (!isPrimaryIn(layout)) {
                throw new NotPrimaryException(inode, layout.version());
              }
              return asPrimary(
                  layout, part -> syncingOnly(hosts, part.withInSync(listable(backups, part))));
            });
    return ownPart(file.layout()).inSync();
  }

  private List<NodeId> listable(List<Backup> backups, ReplicaSet part) {
    long lease = homes.lease();
    return backups.stream()
        .filter(Backup::isInSync)
        .filter(backup -> part.inSync().contains(backup.host()) || backup.madeUnder() == lease)
        .map(Backup::host)
        .toList();
  }

  /**
   * The primary promotes a backup. It stays as a backup, unless the part has enough without it.
   *
   * @param expected the layout that the backup has seen
   * @return the new layout, in which this host is not the primary; {@link Layout#NONE} if the file
   *     is gone
   * @throws FsException only if this host is still the primary
   * @throws Undecided if nobody can tell, because this process ends
   */
  Layout handOver(InodeId inode, Layout expected, NodeId to) {
    Layout next =
        asPrimary(
            expected,
            part -> {
              ReplicaSet promoted = syncingOnly(List.of(), part.promote(to));
              return part.inSync().size() < part.wanted()
                  ? promoted
                  : promoted.without(homes.self());
            });
    try {
      return homes.changeLayout(inode, next, false).layout();
    } catch (FsException e) {
      // ENOTCONN: this node is ending, perhaps after the command has left.
      Layout now = e.isOutcomeUnknown() || e.errno() == Errno.ENOTCONN ? outcome(inode) : expected;
      if (isPrimaryIn(now)) {
        throw e;
      }
      return now;
    }
  }

  /** Nobody knows whether the service has carried out a command. */
  static final class Undecided extends FsException {
    private Undecided(FsException cause) {
      super(cause.errno(), cause.detail(), cause);
    }
  }

  private Layout outcome(InodeId inode) {
    try {
      return fence(inode).layout();
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT) {
        return Layout.NONE;
      }
      throw new Undecided(e);
    }
  }

  /**
   * A backup in sync replaces its primary. The other backups in sync stay so.
   *
   * @param fenceLost for a primary that is alive, and does not have the part: keeps it from making
   *     the part under a layout before the given version. If this is null, the service refuses with
   *     EBUSY until the primary's lease has ended
   */
  Attributes failOver(InodeId inode, NodeId primary, @Nullable LongConsumer fenceLost) {
    NodeId self = homes.self();
    return update(
        inode,
        fenceLost != null,
        layout -> {
          if (layout.roleOf(self) != ReplicaSet.Role.IN_SYNC
              || !ownPart(layout).primary().equals(primary)) {
            throw new FsException(Errno.ESTALE, "the replica at host " + self + " is old");
          }
          if (fenceLost != null) {
            fenceLost.accept(layout.version() + 1);
          }
          ReplicaSet next = ownPart(layout).promote(self).without(primary);
          return layout.withPart(layout.partOf(self), syncingOnly(List.of(), next));
        });
  }

  /** Raises the version, so that no earlier command can still succeed. Needs no role. */
  Attributes fence(InodeId inode) {
    return untilAnswered(inode, UnaryOperator.identity());
  }

  /** As {@link #fence}, for a new process: the backups that the former one was filling are gone. */
  Attributes fenceFormerProcess(InodeId inode) {
    return untilAnswered(
        inode,
        layout ->
            isPrimaryIn(layout) ? asPrimary(layout, part -> syncingOnly(List.of(), part)) : layout);
  }

  private Attributes untilAnswered(InodeId inode, UnaryOperator<Layout> change) {
    while (true) {
      try {
        return update(inode, false, change);
      } catch (FsException e) {
        // While the node ends, calls time out at once, and do not look for an interrupt.
        if (e.errno() != Errno.ETIMEDOUT || Thread.currentThread().isInterrupted()) {
          throw e;
        }
      }
    }
  }

  private static ReplicaSet syncingOnly(List<NodeId> kept, ReplicaSet part) {
    List<NodeId> syncing = part.syncing().stream().filter(kept::contains).toList();
    return new ReplicaSet(part.primary(), part.inSync(), syncing, part.wanted(), part.start());
  }

  private Layout asPrimary(Layout layout, UnaryOperator<ReplicaSet> change) {
    if (!isPrimaryIn(layout)) {
      throw new FsException(Errno.ESTALE, "the file is not at host " + homes.self());
    }
    return layout.withPart(layout.partOf(homes.self()), change.apply(ownPart(layout)));
  }

  /** Applies the change to the newest layout. Other parts may change theirs at the same time. */
  private Attributes update(InodeId inode, boolean lost, UnaryOperator<Layout> change) {
    Layout layout = homes.attributes(inode).layout();
    while (true) {
      try {
        return homes.changeLayout(inode, change.apply(layout), lost);
      } catch (StaleLayoutException e) {
        layout = e.current();
      }
    }
  }
}
