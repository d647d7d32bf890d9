package io.regionfs.replication;

import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.meta.ClusterNode;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Layout;
import io.regionfs.model.NodeId;
import io.regionfs.placement.Placer;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.store.LentRegion;
import io.regionfs.store.MemorySource;
import io.regionfs.store.Pages;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Makes the copies of a region while others go on changing the region. */
final class Resync {
  private static final Logger LOG = LoggerFactory.getLogger(Resync.class);
  private static final int PIECE_BYTES = BackupHosts.BUFFER_BYTES;

  /** A host that takes over the region asks for its next step more often than this. */
  private static final long MOVING_NANOS = TimeUnit.SECONDS.toNanos(10);

  /** How long one of these steps copies. */
  private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private final InodeId inode;
  private final LentRegion region;
  private final PrimaryReplica primary;
  private final BackupHosts hosts;

  /**
   * Until then, a move needs one copy more than the region should have ({@link System#nanoTime}).
   */
  private volatile long movingUntil = System.nanoTime();

  Resync(InodeId inode, LentRegion region, PrimaryReplica primary, BackupHosts hosts) {
    this.inode = inode;
    this.region = region;
    this.primary = primary;
    this.hosts = hosts;
  }

  /**
   * Makes the copies that are missing, and ends those that are too many. Others go on changing the
   * region meanwhile.
   *
   * @return false if this has to be tried again later, for example because no host has room
   */
  boolean complete() {
    while (primary.isInUse() && !primary.isComplete()) {
      Backup copy = isMoving() ? null : beginOrEnd();
      if (copy == null) {
        return primary.isComplete();
      }
      boolean counted = copy.counts();
      if (!fill(copy) && !counted) { // an old copy that turns out to be lost is replaced at once
        return primary.isComplete();
      }
    }
    return true;
  }

  boolean isMoving() {
    return System.nanoTime() - movingUntil < 0;
  }

  /** No move needs a backup any more. */
  void endMove() {
    movingUntil = System.nanoTime();
  }

  /** Returns a copy that has to be filled, or null if there is none. */
  private @Nullable Backup beginOrEnd() {
    return primary.inOrder(
        () -> {
          giveUpEnded();
          endSurplus();
          Backup copy = unfilled();
          return copy == null && primary.copies().size() < primary.wanted() - 1 ? begin() : copy;
        });
  }

  /** Ends the newest copies if there are too many. The caller holds the order of changes. */
  void endSurplus() {
    List<Backup> copies = primary.copies();
    int wanted = primary.wanted() - 1;
    if (copies.size() > wanted && !isMoving()) {
      primary.giveUp(List.copyOf(copies.subList(wanted, copies.size())));
      primary.tell();
    }
  }

  private @Nullable Backup unfilled() {
    return primary.copies().stream().filter(copy -> !copy.isFilled()).findFirst().orElse(null);
  }

  private @Nullable Backup copyAt(NodeId host) {
    return primary.copies().stream()
        .filter(copy -> copy.host().equals(host))
        .findAny()
        .orElse(null);
  }

  private @Nullable Backup begin() {
    Layout layout = hosts.homes().attributes(inode).layout();
    Placer placer =
        Placer.among(hosts.homes().recentNodes())
            .except(layout.hosts())
            .except(primary.copies().stream().map(Backup::host).toList());
    for (NodeId host : placer.emptiest(Integer.MAX_VALUE, region.slot().allocatedBytes())) {
      try {
        return primary.add(host, layout);
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR) {
          throw e;
        }
        LOG.debug("node {} makes no copy of region {} now: {}", host, inode, e.getMessage());
        primary.tell();
        if (e.errno() != Errno.ENOSPC && e.errno() != Errno.EBUSY) {
          return null; // writers have waited long enough
        }
      }
    }
    return null;
  }

  /**
   * Whether the file keeps all its replicas only by going on in a further part, after a backup had
   * no room for a change that ends here. Otherwise that backup is given up, and another host gets
   * one if it can.
   */
  boolean needsFurtherPart(long end) {
    Layout layout = hosts.homes().attributes(inode).layout();
    List<ClusterNode> nodes = hosts.homes().recentNodes();
    Placer others = Placer.among(nodes).except(layout.hosts());
    return hosts.steps().isPrimaryIn(layout)
        && hosts.steps().ownPart(layout).start() == layout.lastStart()
        && region.nextData(Pages.up(end)) < 0
        && nodes.stream().allMatch(ClusterNode::knowsLayouts)
        && others.emptiest(1, region.slot().allocatedBytes()).isEmpty()
        && others.emptiest(layout.wanted(), 0).size() == layout.wanted();
  }

  /** Returns false if the copy was given up. */
  private boolean fill(Backup copy) {
    Throttle throttle = new Throttle();
    while (!copy.isFilled() && primary.copies().contains(copy)) {
      primary.inOrder(() -> fillPiece(copy));
      throttle.pauseIf(copy.copied() < region.slot().size());
    }

    return copy.isFilled();
  }

  /**
   * Gives more of a copy to a host that takes over the region, or one of its copies. It is finished
   * when all copies are equal.
   */
  TakeOverProgress fillFor(NodeId host) {
    long start = System.nanoTime();
    movingUntil = start + MOVING_NANOS;
    try {
      Backup its =
          primary.inOrder(
              () ->
                  Objects.requireNonNullElseGet(
                      copyAt(host),
                      () -> primary.add(host, hosts.homes().attributes(inode).layout())));
      Backup next = unfilled();
      for (; next != null && System.nanoTime() - start < STEP_NANOS; next = unfilled()) {
        Backup copy = next;
        primary.inOrder(() -> fillPiece(copy));
      }
      if (copyAt(host) == null) {
        FsException why = its.failure();
        throw why != null && why.errno() == Errno.ENOSPC
            ? new FsException(Errno.ENOSPC, "the other host has no room for it", why)
            : new FsException(Errno.ESTALE, "the other host has lost its copy, or does not answer");
      }
      return TakeOverProgress.newBuilder()
          .setCopied(its.copied())
          .setSize(region.slot().size())
          .setFinished(next == null)
          .build();
    } catch (FsException e) {
      if (e.errno() != Errno.EAGAIN) {
        endMove();
      }
      throw e;
    }
  }

  /**
   * Checks that {@link #fillFor} is still finished. The caller holds the order of changes.
   *
   * @throws FsException ESTALE if not
   */
  void requireFilledFor(NodeId host) {
    if (copyAt(host) == null || unfilled() != null) {
      throw new FsException(Errno.ESTALE, "the file's copies have changed meanwhile");
    }
  }

  /** Ends the copy at one host, after {@link #fillFor} another. */
  void replace(NodeId from, NodeId to) {
    primary.inOrder(
        () -> {
          requireFilledFor(to);
          Backup old = copyAt(from);
          if (old != null) {
            primary.giveUp(List.of(old));
            primary.tell();
          }
          endMove();
        });
  }

  /** Copies one piece. After the last one, the copy counts. */
  private void fillPiece(Backup copy) {
    if (copy.isFilled() || !primary.copies().contains(copy)) {
      return;
    }
    long size = region.slot().size();
    if (copy.copied() == 0) {
      copy.beginCopying(size);
    }
    long data = region.nextData(copy.copied());
    long hole = (data < 0 ? size : data) - copy.copied();
    if (copy.counts() && hole > 0) { // it was not empty at the beginning
      primary.at(List.of(copy), one -> one.allocate(FallocateMode.PUNCH_HOLE, copy.copied(), hole));
    }
    if (data >= 0 && data < copy.goal()) {
      long dataEnd = region.seek(data, true);
      long end = Math.min(data + PIECE_BYTES, dataEnd);
      primary.at(
          List.of(copy),
          one -> {
            prepare(copy, data, dataEnd);
            send(one, data, end);
          });
      copy.copied(end);
    } else {
      finish(copy, size);
    }
  }

  /**
   * Gives a backup its size and its memory before the bytes. Writes that extend a region would ask
   * for memory ahead, also where the file has holes.
   */
  private void prepare(Backup copy, long data, long dataEnd) {
    if (copy.copied() == 0 && (data > 0 || dataEnd < copy.goal())) {
      copy.region().truncate(copy.goal());
    }
    if (!copy.counts() && dataEnd - data > PIECE_BYTES) {
      copy.allocateAhead(data, dataEnd, hosts::allocate);
    }
  }

  private void finish(Backup copy, long size) {
    primary.at(
        List.of(copy),
        one -> {
          copy.awaitMemory();
          one.truncate(size);
          var unused = one.finalStat();
          region
              .shape()
              .reservedBeyondSize()
              .forEach(
                  0,
                  Long.MAX_VALUE,
                  (from, to) -> one.allocate(FallocateMode.ALLOCATE_KEEP_SIZE, from, to - from));
          one.setModified(region.slot().stat().mtime());
        });
    if (primary.copies().contains(copy)) {
      primary.completed(copy);
    }
  }

  /** Gives a copy a range of what is here. The caller holds the order of changes. */
  void send(Region copy, long from, long to) {
    long end = Math.min(to, region.slot().size());
    hosts.withBuffer(
        buffer -> {
          for (long at = from; at < end; at += PIECE_BYTES) {
            int bytes = (int) Math.min(PIECE_BYTES, end - at);
            region.read(at, bytes, buffer, (address, length) -> copyInto(buffer, address, length));
            copy.write(at, buffer, 0, bytes);
          }
        });
  }

  private static void copyInto(TransferBuffer buffer, long address, int length) {
    if (address != buffer.address()) {
      new MemorySource(address).copy(0, buffer.address(), length);
    }
  }

  /** The caller holds the order of changes. */
  private void giveUpEnded() {
    List<Backup> gone =
        primary.copies().stream().filter(copy -> !hosts.homes().isAlive(copy.host())).toList();
    if (!gone.isEmpty()) {
      primary.giveUp(gone);
      primary.tell();
    }
  }

  /** Gives up copies at hosts that have ended or have lost them. */
  void check() {
    if (primary.writer().isWriting()) {
      return;
    }
    primary.inOrder(
        () -> {
          giveUpEnded();
          primary.atCopies(Region::finalStat); // also gives back memory that was ahead of writes
        });
  }
}
