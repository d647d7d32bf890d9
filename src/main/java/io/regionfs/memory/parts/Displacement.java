package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.Regions;
import io.regionfs.memory.placement.Placer;
import io.regionfs.metadata.ClusterNode;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes room at this host for a file that cannot leave it, because the kernel has the file by
 * passthrough. Other files move away, the largest first. None moves unless that would be enough.
 */
record Displacement(ClusterRegions regions, NodeId self) {
  private static final Logger LOG = LoggerFactory.getLogger(Displacement.class);

  /** A program waits for the moves. */
  private static final int MOST_FILES = 256;

  private record Move(InodeId file, NodeId to) {}

  /** Returns whether so many bytes are free afterwards. */
  boolean free(long bytes) {
    Regions local = regions.at(self);
    for (Move move : plan(bytes - local.freeBytes())) {
      LOG.info("file {} moves to host {}, to make room for an open file", move.file, move.to);
      try {
        regions.move(move.file, self, move.to);
      } catch (FsException e) {
        if (e.errno() == Errno.EINTR) {
          throw e;
        }
        LOG.debug("file {} stays: {}", move.file, e.getMessage());
      }
    }
    return local.freeBytes() >= bytes;
  }

  private List<Move> plan(long lacking) {
    List<Move> moves = new ArrayList<>();
    Map<NodeId, Long> promised = new HashMap<>();
    List<ClusterNode> hosts =
        regions.survey().askAll(host -> !host.id().equals(self), false).hosts();
    long left = lacking;
    for (Map.Entry<InodeId, Long> file : regions.at(self).largestMovable(MOST_FILES)) {
      NodeId to = left > 0 ? targetOf(file.getKey(), file.getValue(), hosts, promised) : null;
      if (to != null) {
        moves.add(new Move(file.getKey(), to));
        promised.merge(to, file.getValue(), Long::sum);
        left -= file.getValue();
      }
    }
    return left > 0 ? List.of() : moves;
  }

  private @Nullable NodeId targetOf(
      InodeId file, long bytes, List<ClusterNode> hosts, Map<NodeId, Long> promised) {
    List<ClusterNode> withRoom =
        hosts.stream()
            .filter(node -> node.hasRoomFor(bytes + promised.getOrDefault(node.id(), 0L)))
            .toList();
    try {
      List<NodeId> taken = regions.metadata().attributes(file).layout().hosts();
      return Placer.among(withRoom).except(taken).emptiest(1, bytes).stream()
          .findFirst()
          .orElse(null);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return null;
    }
  }
}
