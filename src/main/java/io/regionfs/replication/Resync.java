package io.regionfs.replication;

import io.regionfs.data.Region;
import io.regionfs.data.TransferBuffer;
import io.regionfs.model.Errno;
import io.regionfs.model.FallocateMode;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.store.LentRegion;
import io.regionfs.store.MemorySource;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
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

  /** How long one of these steps copies. It occupies a thread that serves other hosts' writes. */
  private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(50);

  private final InodeId inode;
  private final LentRegion region;
  private final PrimaryReplica copied;
  private final BackupHosts hosts;

  /**
   * Until then, a move needs one copy more than the region should have ({@link System#nanoTime}).
   */
  private volatile long movingUntil = System.nanoTime();

  Resync(InodeId inode, LentRegion region, PrimaryReplica copied, BackupHosts hosts) {
    this.inode = inode;
    this.region = region;
    this.copied = copied;
    this.hosts = hosts;
  }

  /**
   * Makes the copies that are missing, and ends those that are too many. Others go on changing the
   * region meanwhile.
   *
   * @return false if this has to be tried again later, for example because no host has room
   */
  boolean complete() {
    while (copied.isInUse() && !copied.isComplete()) {
      Backup copy = isMoving() ? null : beginOrEnd();
      if (copy == null) {
        return copied.isComplete();
      }
      boolean counted = copy.counts();
      if (!fill(copy) && !counted) { // an old copy that turns out to be lost is replaced at once
        return copied.isComplete();
      }
    }
    return true;
  }

  private boolean isMoving() {
    return System.nanoTime() - movingUntil < 0;
  }

  /** Returns a copy that has to be filled, or null if there is none. */
  private @Nullable Backup beginOrEnd() {
    return copied.inOrder(
        () -> {
          giveUpEnded();
          endSurplus();
          Backup copy = unfilled();
          return copy == null && copied.copies().size() < copied.wanted() - 1 ? begin() : copy;
        });
  }

  /** Ends the newest copies if there are too many. The caller holds the order of changes. */
  void endSurplus() {
    List<Backup> copies = copied.copies();
    int wanted = copied.wanted() - 1;
    if (copies.size() > wanted && !isMoving()) {
      copied.giveUp(List.copyOf(copies.subList(wanted, copies.size())));
      copied.tell();
    }
  }

  private @Nullable Backup unfilled() {
    return copied.copies().stream().filter(copy -> !copy.isFilled()).findFirst().orElse(null);
  }

  private @Nullable Backup copyAt(NodeId host) {
    return copied.copies().stream().filter(copy -> copy.host().equals(host)).findAny().orElse(null);
  }

  private @Nullable Backup begin() {
    Set<NodeId> taken = new HashSet<>();
    copied.copies().forEach(copy -> taken.add(copy.host()));
    while (true) {
      NodeId host = hosts.homes().placeForCopy(region.slot().allocatedBytes(), taken);
      if (host == null) {
        return null;
      }
      try {
        return beginAt(host);
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR) {
          throw e;
        }
        LOG.debug("node {} makes no copy of region {} now: {}", host, inode, e.getMessage());
        if (e.errno() != Errno.ENOSPC) {
          return null; // writers have waited long enough
        }
        taken.add(host);
      }
    }
  }

  private Backup beginAt(NodeId host) {
    Backup copy = hosts.make(inode, host);
    copied.copies().add(copy);
    hosts.incomplete(inode);
    return copy;
  }

  /** Returns false if the copy was given up. */
  private boolean fill(Backup copy) {
    Throttle throttle = new Throttle();
    while (!copy.isFilled() && copied.copies().contains(copy)) {
      copied.inOrder(() -> fillPiece(copy));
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
          copied.inOrder(() -> Objects.requireNonNullElseGet(copyAt(host), () -> beginAt(host)));
      Backup next = unfilled();
      for (; next != null && System.nanoTime() - start < STEP_NANOS; next = unfilled()) {
        Backup copy = next;
        copied.inOrder(() -> fillPiece(copy));
      }
      if (copyAt(host) == null) {
        throw new FsException(
            Errno.ENOSPC, "the other host has no room for it, or does not answer");
      }
      return TakeOverProgress.newBuilder()
          .setCopied(its.copied())
          .setSize(region.slot().size())
          .setFinished(next == null)
          .build();
    } catch (FsException e) {
      movingUntil = start;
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
    copied.inOrder(
        () -> {
          requireFilledFor(to);
          Backup old = copyAt(from);
          if (old != null) {
            copied.giveUp(List.of(old));
            copied.tell();
          }
          movingUntil = System.nanoTime();
        });
  }

  /** Copies one piece. After the last one, the copy counts. */
  private void fillPiece(Backup copy) {
    if (copy.isFilled() || !copied.copies().contains(copy)) {
      return;
    }
    long size = region.slot().size();
    long data = region.nextData(copy.copied());
    long hole = (data < 0 ? size : data) - copy.copied();
    if (copy.counts() && hole > 0) { // it was not empty at the beginning
      copied.at(List.of(copy), one -> one.allocate(FallocateMode.PUNCH_HOLE, copy.copied(), hole));
    }
    if (data >= 0) {
      long end = Math.min(data + PIECE_BYTES, region.seek(data, true));
      copied.at(List.of(copy), one -> send(one, data, end));
      copy.copied(end);
    } else {
      finish(copy, size);
    }
  }

  private void finish(Backup copy, long size) {
    copied.at(
        List.of(copy),
        one -> {
          one.truncate(size);
          var unused = one.finalStat();
          one.setModified(region.slot().stat().mtime());
        });
    if (copied.copies().contains(copy)) {
      copied.completed(copy);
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
        copied.copies().stream().filter(copy -> !hosts.homes().isAlive(copy.host())).toList();
    if (!gone.isEmpty()) {
      copied.giveUp(gone);
      copied.tell();
    }
  }

  /** Gives up copies at hosts that have ended or have lost them. */
  void check() {
    if (copied.writer().isWriting()) {
      return;
    }
    copied.inOrder(
        () -> {
          giveUpEnded();
          copied.atCopies(Region::finalStat); // also gives back memory that was ahead of writes
        });
  }
}
