package io.regionfs.replication;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.data.Region;
import io.regionfs.data.RegionCopy;
import io.regionfs.data.RemoteRegions;
import io.regionfs.data.TransferBuffer;
import io.regionfs.meta.Messages;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.model.RegionStat;
import io.regionfs.posix.Threads;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.HandOverStep;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.store.LentMemory;
import io.regionfs.store.LentRegion;
import io.regionfs.store.LocalRegion;
import io.regionfs.store.Pages;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Takes over one region from another home. */
final class Arrival {
  private static final Logger LOG = LoggerFactory.getLogger(Arrival.class);
  private static final int TRANSFER_BYTES = 1 << 20;

  /** Bytes between two looks at the clock. A chunk consists of whole pieces. */
  private static final long PIECE_BYTES = 16 << 20;

  /** Well below the time after which the old home lets others write again. */
  private static final long RENEWAL_NANOS = TimeUnit.SECONDS.toNanos(2);

  private static final Duration STEP = Duration.ofSeconds(2);

  /** The service may have to wait until a host's lease has ended. */
  private static final Duration COMMIT = Duration.ofSeconds(5);

  private static final long PAUSE_MILLIS = 100;

  /** A file whose attributes change while it is copied is copied again. */
  private static final int ATTEMPTS = 3;

  private enum Outcome {
    MOVED,
    STAYS,
    UNKNOWN
  }

  private final InodeId inode;
  private final NodeId from;
  private final long ticket;
  private final LentMemory memory;
  private final RemoteRegions others;
  private final FileHomes homes;
  private volatile TakeOverProgress progress = TakeOverProgress.getDefaultInstance();
  private volatile boolean throttled;

  Arrival(
      InodeId inode,
      NodeId from,
      long ticket,
      LentMemory memory,
      RemoteRegions others,
      FileHomes homes) {
    this.inode = inode;
    this.from = from;
    this.ticket = ticket;
    this.memory = memory;
    this.others = others;
    this.homes = homes;
  }

  /** Whether to leave room for programs from now on. */
  void throttle(boolean now) {
    throttled = now;
  }

  TakeOverProgress progress() {
    return progress;
  }

  /**
   * @param arriving the files that this host is taking over. Two stripes of one would share a
   *     region
   */
  void run(Set<InodeId> arriving) {
    Threads.workInBackground(); // programs that use files go first
    TakeOverProgress.Builder result = TakeOverProgress.newBuilder().setFinished(true);
    boolean alone = arriving.add(inode);
    try {
      if (!alone) {
        throw new FsException(Errno.EBUSY, "the file is being moved already");
      }
      long size = takeOver();
      result.setSize(size).setCopied(size);
    } catch (FsException e) {
      LOG.info("region {} stays at node {}: {}", inode, from, e.getMessage());
      result.setErrno(e.errno().code()).setDetail(e.detail());
    } catch (RuntimeException e) {
      LOG.error("region {} was not taken over from node {}", inode, from, e);
      result.setErrno(Errno.EIO.code()).setDetail("the new home failed; its log says why");
    } finally {
      if (alone) {
        arriving.remove(inode);
      }
    }
    progress = result.build();
  }

  /** Returns the size of the file. */
  private long takeOver() {
    for (int attempt = 1; ; attempt++) {
      try {
        Attributes file = homes.attributes(inode);
        if (file.isAt(homes.self())) { // to arrive, it would drop what it has
          if (file.stripes().exist() && file.isAt(from)) {
            throw new FsException(Errno.EBUSY, "the new home has other stripes of the file");
          }
          return file.size();
        }
        return CopyArrival.isFor(file)
            ? takeOverByCopy(file.home())
            : tryToTakeOver(file.atHome()).size();
      } catch (FsException e) {
        if (e.errno() != Errno.ESTALE || attempt == ATTEMPTS) {
          throw e;
        }
        LOG.debug("region {} is copied again", inode, e);
      }
    }
  }

  private long takeOverByCopy(NodeId home) {
    Throttle throttle = new Throttle();
    return new CopyArrival(inode, ticket, memory, others, homes)
        .run(
            home,
            from,
            now -> {
              progress = now;
              throttle.pauseIf(throttled && now.getCopied() < now.getSize());
            });
  }

  /**
   * @param urgent whether programs have the file open for writing. They wait, so nothing pauses
   */
  private RegionStat tryToTakeOver(boolean urgent) {
    RegionStat stat = stopWrites(); // the old home has the region, so this one has none that counts
    LentRegion region = memory.makeArriving(inode);
    Outcome outcome = Outcome.STAYS;
    Attributes file;
    try {
      copy(region, stat, urgent);
      stat = stopWrites(); // the times are final now
      new LocalRegion(region).truncate(stat.size());
      region.slot().setTimes(stat);
      file = homes.attributes(inode);
      HandOver commit =
          step(HandOverStep.HAND_OVER_STEP_COMMIT).toBuilder()
              .setCtime(Messages.time(file.ctime()))
              .build();
      outcome = Outcome.UNKNOWN;
      outcome = commit(commit);
    } finally {
      // If the outcome is not known, this process ends, and the next one finds out.
      if (outcome == Outcome.STAYS) {
        memory.drop(inode);
        giveUp();
      }
    }
    if (outcome == Outcome.STAYS) {
      throw new FsException(Errno.ESTALE, "the file has changed meanwhile: try again");
    }
    int wanted = file.copies().wanted(); // a change of that since would have changed the ctime
    region.changes().wantCopies(wanted > 1);
    region.transit().arrived();
    if (wanted > 1) {
      memory.keepCopies(inode, homes.self(), wanted);
    }
    return stat;
  }

  /** Keeps holes of any size: those between stripes would multiply the memory of a file. */
  private void copy(LentRegion region, RegionStat stat, boolean urgent) {
    long size = stat.size();
    Throttle throttle = new Throttle();
    LocalRegion target = LocalRegion.patient(region, memory.traffic());
    target.truncate(size);
    long renewed = System.nanoTime();
    try (Region source = open();
        TransferBuffer buffer = others.newBuffer(TRANSFER_BYTES);
        PieceReader reader = new PieceReader(source, region, others)) {
      RegionCopy buffered = new RegionCopy(source, target, buffer);
      // Most files are small and have no holes. They cost no calls for finding these.
      long dataEnd = size < Pages.HUGE_BYTES && stat.allocatedBytes() >= size ? size : 0;
      for (long done = 0; done < size; ) {
        if (done >= dataEnd) {
          done = buffered.nextData(done);
          if (done >= size) {
            break;
          }
          dataEnd = Math.min(size, source.seek(done, true));
        }
        long length = Math.min(PIECE_BYTES - done % PIECE_BYTES, dataEnd - done);
        if (length >= Pages.HUGE_BYTES) {
          target.reserve(done, length);
          reader.begin(done, (int) length);
          memory.traffic().written(length);
        } else {
          // Where there is a small hole, there are probably many.
          length =
              dataEnd < size && dataEnd - done < TRANSFER_BYTES
                  ? buffered.copyData(done, TRANSFER_BYTES)
                  : buffered.copy(done, done, length);
          if (length == 0) {
            throw new FsException(Errno.EIO, "the file ends at " + done + " instead of " + size);
          }
        }
        done += length;
        boolean pauses = throttled && !urgent;
        if (pauses) {
          reader.finish();
        }
        throttle.pauseIf(pauses);
        progress = TakeOverProgress.newBuilder().setCopied(done).setSize(size).build();
        if (System.nanoTime() - renewed > RENEWAL_NANOS) {
          RegionStat unused = stopWrites();
          renewed = System.nanoTime();
        }
      }
      reader.finish();
    }
  }

  @MustBeClosed
  private Region open() {
    return others.open(inode, from, false);
  }

  private RegionStat stopWrites() {
    return Messages.regionStat(
        others
            .handOver(inode, from, step(HandOverStep.HAND_OVER_STEP_STOP_WRITES), STEP)
            .getStat());
  }

  private HandOver step(HandOverStep step) {
    return HandOver.newBuilder()
        .setStep(step)
        .setTo(homes.self().value())
        .setTicket(ticket)
        .build();
  }

  /**
   * Has the old home tell the metadata service. If that home does not say how it went, the service
   * does. Before, this changes the file's ctime, so that no repetition of the request can succeed.
   */
  private Outcome commit(HandOver commit) {
    while (true) {
      try {
        var unused = others.handOver(inode, from, commit, COMMIT);
        return Outcome.MOVED;
      } catch (FsException e) {
        LOG.debug("region {} is not given up by node {} yet", inode, from, e);
        if (e.errno() != Errno.ETIMEDOUT || !homes.isAlive(from)) {
          return RegionMoves.isHere(inode, homes) ? Outcome.MOVED : Outcome.STAYS;
        }
      }
      pause();
    }
  }

  private void pause() {
    try {
      Thread.sleep(PAUSE_MILLIS);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "interrupted while region " + inode + " moves", e);
    }
  }

  private void giveUp() {
    try {
      var unused = others.handOver(inode, from, step(HandOverStep.HAND_OVER_STEP_GIVE_UP), STEP);
    } catch (FsException e) {
      LOG.debug("Node {} lets others write region {} again by itself", from, inode, e);
    }
  }
}
