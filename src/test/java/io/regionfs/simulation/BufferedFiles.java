package io.regionfs.simulation;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.restart.WriteBufferFile;
import io.regionfs.memory.BufferLease;
import io.regionfs.memory.store.LentRegion;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Knows from the hosts' memory who has buffered writes to a file, and whose buffers are lost. */
final class BufferedFiles {
  private final SimulatedCluster cluster;
  private final Set<InodeId> lost = new HashSet<>();
  private final Set<Held> seen = new HashSet<>();

  private record Held(NodeId host, InodeId file) {}

  BufferedFiles(SimulatedCluster cluster) {
    this.cluster = cluster;
  }

  /** To be called while the dead host still has its memory. */
  void onPowerLoss(NodeHost host) {
    Path path = host.memory().resolve(MemoryDirectory.WRITE_BUFFERS);
    if (Files.exists(path)) {
      try (WriteBufferFile buffers = WriteBufferFile.open(path)) {
        buffers.leases().forEach(lease -> lost.add(lease.inode()));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  /** Whether a host has lost power while it had the file's lease, or was asking for it. */
  boolean isLost(InodeId file) {
    return lost.contains(file);
  }

  /** The hosts whose lease a primary of the file has now. */
  List<NodeId> holdersOf(InodeId file) {
    List<NodeId> holders = new ArrayList<>();
    for (NodeHost host : cluster.nodes) {
      LentRegion region = host.serving().map(memory -> memory.findOrNull(file)).orElse(null);
      if (region != null && region.slot().isBuffered()) {
        holders.add(BufferLease.holderOf(region.slot().bufferLease()));
        seen.add(new Held(holders.getLast(), file));
      }
    }
    return holders;
  }

  /** Whether {@link #holdersOf} has ever named the host. */
  boolean hasHeld(NodeId host, InodeId file) {
    return seen.contains(new Held(host, file));
  }
}
