package io.regionfs.daemon;

import io.regionfs.delegation.JournalReplay;
import io.regionfs.meta.MetadataClient;
import io.regionfs.model.NodeId;
import io.regionfs.proto.Delegated;
import io.regionfs.replication.HeldJournals;
import java.util.List;

/**
 * Where a node sends the journals of other nodes.
 *
 * @param metadata waits until the service answers
 */
record JournalsAtService(MetadataClient metadata, NodeId self) implements HeldJournals.Service {
  @Override
  public boolean isAlive(NodeId node) {
    return metadata.isAlive(node);
  }

  @Override
  public void send(NodeId node, long id, List<Delegated> commands) {
    JournalReplay.runAsBackup(metadata.delegationService(), self, node, id, commands);
  }
}
