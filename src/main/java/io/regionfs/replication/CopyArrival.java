package io.regionfs.replication;

import io.regionfs.data.RemoteRegions;
import io.regionfs.meta.Messages;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.NodeId;
import io.regionfs.proto.HandOver;
import io.regionfs.proto.HandOverStep;
import io.regionfs.proto.HomeReply;
import io.regionfs.proto.TakeOverProgress;
import io.regionfs.store.LentMemory;
import java.time.Duration;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes over a region with copies, or one of its copies. The home first gives this host a copy of
 * its own. So the region never has fewer copies than before, and programs go on writing.
 */
record CopyArrival(
    InodeId inode, long ticket, LentMemory memory, RemoteRegions others, FileHomes homes) {
  private static final Logger LOG = LoggerFactory.getLogger(CopyArrival.class);

  private static final Duration STEP = Duration.ofSeconds(5);

  /** The service refuses if a program changes the file's attributes at the same moment. */
  private static final int SWAPS = 8;

  static boolean isFor(Attributes file) {
    return file.copies().wanted() > 1 && !file.stripes().exist();
  }

  /**
   * @param from the home, or the host whose copy moves
   * @return the size of the file
   * @throws FsException ESTALE if another attempt may succeed
   */
  long run(NodeId home, NodeId from, Consumer<TakeOverProgress> progress) {
    TakeOverProgress filled;
    do {
      filled = ask(home, step(HandOverStep.HAND_OVER_STEP_FILL_COPY)).getTakeOver();
      progress.accept(filled.toBuilder().setFinished(false).build());
    } while (!filled.getFinished());
    if (from.equals(home)) {
      becomeHome(home);
    } else {
      var unused = ask(home, step(HandOverStep.HAND_OVER_STEP_END_COPY).setFrom(from.value()));
    }
    return filled.getSize();
  }

  private void becomeHome(NodeId former) {
    for (int swaps = 1;
        !memory.keeper().succession().takeOver(inode, () -> swap(former));
        swaps++) {
      if (swaps == SWAPS) {
        throw new FsException(Errno.ESTALE, "the file has changed meanwhile: try again");
      }
    }
    PrimaryReplica copied = memory.find(inode).changes().copies();
    if (copied != null) {
      Replicator.logged(() -> copied.inOrder(copied.maker()::endSurplus));
    }
  }

  private boolean swap(NodeId home) {
    try {
      HandOver.Builder swap = step(HandOverStep.HAND_OVER_STEP_SWAP_HOME);
      HomeReply reply = ask(home, swap.setCtime(Messages.time(homes.attributes(inode).ctime())));
      memory.heldCopies().setTimes(inode, Messages.regionStat(reply.getStat()));
      return true;
    } catch (FsException e) {
      if (e.errno() == Errno.EINTR) {
        throw e;
      }
      LOG.debug("node {} may not have given up region {}", home, inode, e);
      return false;
    }
  }

  private HandOver.Builder step(HandOverStep step) {
    return HandOver.newBuilder().setStep(step).setTo(homes.self().value()).setTicket(ticket);
  }

  private HomeReply ask(NodeId home, HandOver.Builder step) {
    return others.handOver(inode, home, step.build(), STEP);
  }
}
