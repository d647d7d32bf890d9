package io.regionfs.memory.replication;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FallocateMode;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.Region;
import io.regionfs.memory.placement.Placer;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.files.TmpfsPages;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.proto.TakeOverProgress;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes the backups of a region while others go on changing the region. */
final class Resync {
  private static final Logger LOG = LoggerFactory.getLogger(Resync.class);
  private static final int PIECE_BYTES = BackupHosts.BUFFER_BYTES;

  /** How long one step of a move takes. */
  private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private final InodeId inode;
  private final LentRegion region;
  private final PrimaryReplica primary;
  private final BackupHosts hosts;
  private final Environment environment;
  private final MoveTurn turn;

  Resync(InodeId inode, LentRegion region, PrimaryReplica primary, BackupHosts hosts) {
    this.inode = inode;
    this.region = region;
    this.primary = primary;
    this.hosts = hosts;
    this.environment = hosts.environment();
    this.turn = new MoveTurn(environment);
  }

  /**
   * Makes the backups that are missing, and ends those that are too many. Others go on changing the
   * region meanwhile.
   *
   * @param awaited whether a program waits for the backups. If not, this is repeated several times
   *     a second, and asks no host while all report that they are full
   * @return false if this has to be tried again later, for example because no host has room
   */
  boolean complete(boolean awaited) {
    while (primary.isInUse() && !primary.isComplete()) {
      Backup backup = isMoving() ? null : beginOrEnd(awaited);
      if (backup == null) {
        long bytes = region.slot().allocatedBytes();
        if (bytes > 0 && !isMoving() && !primary.isComplete()) {
          hosts.homes().evictForBackup(inode, bytes); // for the next attempt
        }
        return primary.isComplete();
      }
      boolean wasInSync = backup.isInSync();
      if (!fill(backup)
          && !wasInSync) { // an old backup that turns out to be lost is replaced at once
        return primary.isComplete();
      }
    }
    return true;
  }

  boolean isMoving() {
    return turn.isMoving();
  }

  /** The move to this host needs no backup any more. */
  void endMove(NodeId to) {
    turn.end(to);
  }

  /** Returns a backup that has to be filled, or null if there is none. */
  private @Nullable Backup beginOrEnd(boolean awaited) {
    return primary.inOrder(() -> {
      giveUpEnded();
      endSurplus();
      Backup backup = unfilled();
      return backup == null && primary.backups().size() < primary.wanted() - 1
          ? begin(awaited)
          : backup;
    });
  }

  /** Ends the newest backups if there are too many. The caller holds the order of changes. */
  void endSurplus() {
    List<Backup> backups = primary.backups();
    int wanted = primary.wanted() - 1;
    if (backups.size() > wanted && !isMoving()) {
      primary.giveUp(List.copyOf(backups.subList(wanted, backups.size())));
      primary.reportBackups();
    }
  }

  private @Nullable Backup unfilled() {
    return primary.backups().stream().filter(backup -> !backup.isFilled()).findFirst().orElse(null);
  }

  private @Nullable Backup backupAt(NodeId host) {
    return primary.backups().stream()
        .filter(backup -> backup.host().equals(host))
        .findAny()
        .orElse(null);
  }

  private @Nullable Backup begin(boolean awaited) {
    Layout layout = hosts.homes().attributes(inode).layout();
    Set<NodeId> taken = new HashSet<>(layout.hosts());
    primary.backups().forEach(backup -> taken.add(backup.host()));
    long bytes = region.slot().allocatedBytes();
    if (!awaited) {
      taken.addAll(hosts.refusing(bytes));
    }
    while (awaited
        || !Placer.among(hosts.survey().hints()).except(taken).forRepair(bytes).isEmpty()) {
      List<NodeId> found = findHosts(1, taken, node -> node.hasRoomForBackup(bytes));
      if (found.isEmpty()) {
        break;
      }
      NodeId host = found.get(0);
      taken.add(host);
      try {
        return primary.add(host, layout);
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR) {
          throw e;
        }
        LOG.debug("node {} makes no copy of region {} now: {}", host, inode, e.getMessage());
        primary.reportBackups();
        if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EBUSY) {
          return null; // writers have waited long enough
        }
      }
    }
    return null;
  }

  /** Empty if that needs a host which is silent for longer than writers wait for a backup. */
  private List<NodeId> findHosts(int count, Collection<NodeId> taken, Predicate<ClusterNode> fits) {
    try {
      return hosts.survey().find(count, node -> !taken.contains(node.id()), fits);
    } catch (FsException e) {
      if (e.errno() != Errno.ETIMEDOUT) {
        throw e;
      }
      LOG.debug("region {} finds no further host now: {}", inode, e.getMessage());
      return List.of();
    }
  }

  /**
   * Whether the file keeps all its replicas only by going on in a further part, after a backup had
   * no room for a change that ends here. Otherwise that backup is given up, and another host gets
   * one if it can.
   */
  boolean needsFurtherPart(long end) {
    Layout layout = hosts.homes().attributes(inode).layout();
    long bytes = region.slot().allocatedBytes();
    return hosts.steps().isPrimaryIn(layout)
        && hosts.steps().ownPart(layout).start() == layout.lastStart()
        && region.nextData(TmpfsPages.up(end)) < 0
        && findHosts(layout.wanted(), layout.hosts(), node -> node.hasRoomFor(0)).size()
            == layout.wanted()
        && findHosts(1, layout.hosts(), node -> node.hasRoomFor(bytes)).isEmpty();
  }

  /** Returns false if the backup was given up. */
  private boolean fill(Backup backup) {
    Throttle throttle = new Throttle(environment);
    while (!backup.isFilled() && primary.backups().contains(backup)) {
      primary.inOrder(() -> fillPiece(backup));
      throttle.pauseIf(backup.copiedBytes() < region.slot().size());
    }

    return backup.isFilled();
  }

  /**
   * Gives more of a backup to a host that takes over the region, or one of its backups. It is
   * finished when all backups are equal.
   */
  TakeOverProgress fillFor(NodeId host) {
    if (!turn.tryBeginStep(host)) {
      return TakeOverProgress.newBuilder().setSize(region.slot().size()).setWaits(true).build();
    }
    long start = environment.nanos();
    try {
      Backup its =
          primary.inOrder(() ->
              Objects.requireNonNullElseGet(
                  backupAt(host),
                  () -> primary.add(host, hosts.homes().attributes(inode).layout())));
      Backup next = unfilled();
      for (; next != null && environment.nanos() - start < STEP_NANOS; next = unfilled()) {
        Backup backup = next;
        primary.inOrder(() -> fillPiece(backup));
      }
      if (backupAt(host) == null) {
        FsException why = its.failure();
        if (why != null && why.errno() == Errno.EAGAIN) {
          throw why; // the next step begins another backup
        }
        throw why != null && why.errno() == Errno.ENOSPC
            ? new FsException(Errno.ENOSPC, "the other host has no room for it", why)
            : new FsException(
                Errno.ESTALE, "the other host has lost its replica, or does not answer");
      }
      return TakeOverProgress.newBuilder()
          .setCopied(its.copiedBytes())
          .setSize(region.slot().size())
          .setFinished(next == null)
          .build();
    } catch (FsException e) {
      if (e.errno() != Errno.EAGAIN) {
        endMove(host);
      }
      throw e;
    } finally {
      turn.endStep();
    }
  }

  /**
   * Checks that {@link #fillFor} is still finished. The caller holds the order of changes.
   *
   * @throws FsException ESTALE if not
   */
  void requireFilledFor(NodeId host) {
    if (backupAt(host) == null || unfilled() != null) {
      throw new FsException(Errno.ESTALE, "the file's replicas have changed meanwhile");
    }
  }

  /** Ends the backup at one host, after {@link #fillFor} another. */
  void replace(NodeId from, NodeId to) {
    primary.inOrder(() -> {
      requireFilledFor(to);
      Backup old = backupAt(from);
      if (old != null) {
        primary.giveUp(List.of(old));
        primary.reportBackups();
      }
      endMove(to);
    });
  }

  /** Resyncs one piece. After the last one, the backup is in sync. */
  private void fillPiece(Backup backup) {
    if (backup.isFilled() || !primary.backups().contains(backup)) {
      return;
    }
    long size = region.slot().size();
    if (backup.copiedBytes() == 0) {
      backup.beginResync(size);
    }
    long data = region.nextData(backup.copiedBytes());
    long hole = (data < 0 ? size : data) - backup.copiedBytes();
    if (backup.isInSync() && hole > 0) { // it was not empty at the beginning
      primary.at(
          List.of(backup),
          one -> one.allocate(FallocateMode.PUNCH_HOLE, backup.copiedBytes(), hole));
    }
    if (data >= 0 && data < backup.goal()) {
      long dataEnd = region.seek(data, true);
      primary.at(
          List.of(backup),
          one -> {
            if (backup.copiedBytes() == 0 && (data > 0 || dataEnd < backup.goal())) {
              // Writes that extend a region would ask for memory ahead, also in the holes.
              one.truncate(backup.goal());
            }
            long end = Math.min(data + PIECE_BYTES, dataEnd);
            send(one, data, end);
            backup.copiedUpTo(end);
          });
    } else {
      finish(backup, size);
    }
  }

  private void finish(Backup backup, long size) {
    primary.at(
        List.of(backup),
        one -> {
          one.truncate(size);
          var _ = one.finalStat();
          region
              .shape()
              .reservedBeyondSize()
              .forEach(
                  0,
                  Long.MAX_VALUE,
                  (from, to) -> one.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, from, to - from));
          one.setModified(region.slot().stat().mtime());
          if (region.slot().isBuffered()) {
            one.mirrorBufferLease(region.slot().bufferLease());
          }
          hosts.passOnAppends(inode, hosts.earlierAppends(region), backup);
          hosts.passOnWords(inode, region, backup);
        });
    if (primary.backups().contains(backup)) {
      primary.completed(backup);
    }
  }

  /** Gives a backup a range of what is here. The caller holds the order of changes. */
  void send(Region backup, long from, long to) {
    long end = Math.min(to, region.slot().size());
    hosts.withBuffer(buffer -> {
      for (long at = from; at < end; at += PIECE_BYTES) {
        int bytes = (int) Math.min(PIECE_BYTES, end - at);
        region.read(at, bytes, buffer, ReadSink.into(buffer, bytes));
        backup.write(at, buffer, 0, bytes);
      }
    });
  }

  /** The caller holds the order of changes. */
  private void giveUpEnded() {
    List<Backup> gone =
        primary.backups().stream().filter(backup -> !hosts.homes().isAlive(backup.host())).toList();
    if (!gone.isEmpty()) {
      primary.giveUp(gone);
      primary.reportBackups();
    }
  }

  /** Gives up backups at hosts that have ended or have lost them. */
  void check() {
    if (primary.writer().isWriting()) {
      return;
    }
    primary.inOrder(() -> {
      giveUpEnded();
      primary.atBackups(Region::finalStat); // also gives back memory that was ahead of writes
      hosts.unchecked().remove(inode);
    });
  }
}
