package io.regionfs.daemon;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.parts.WriteBuffers;
import io.regionfs.memory.remote.RemoteRegions;
import io.regionfs.memory.store.BufferRecalls;
import io.regionfs.metadata.client.MetadataClient;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reaches the hosts that buffer writes to this host's regions.
 *
 * @param own the buffers of this host
 * @param others gives up if a host does not answer
 */
record BufferHolders(
    NodeId self,
    MetadataClient metadata,
    WriteBuffers own,
    RemoteRegions others,
    WriteBuffers.LossListener losses)
    implements BufferRecalls.Holders {
  private static final Logger LOG = LoggerFactory.getLogger(BufferHolders.class);

  @Override
  public boolean isAlive(NodeId holder) {
    return metadata.isAlive(holder);
  }

  @Override
  public boolean recall(InodeId file, long lease) {
    NodeId holder = BufferLease.holderOf(lease);
    if (holder.equals(self)) {
      return own.recall(lease);
    }
    if (!metadata.isAlive(holder)) {
      if (metadata.isReleased(holder)) {
        return false;
      }
      if (metadata.isKnownToBeAway(holder)) {
        throw new FsException(Errno.EIO, metadata.node(holder).name() + " is not alive");
      }
    }
    return others.recallWriteLease(file, holder, lease).getDelivers();
  }

  @Override
  public void markLoss(InodeId file) {
    String detail = "the host that had buffered writes to file " + file + " has lost them";
    losses.onLost(file, new FsException(Errno.EIO, detail), true);
    LOG.warn("{}", detail);
  }
}
