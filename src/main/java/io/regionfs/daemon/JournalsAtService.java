package io.regionfs.daemon;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.memory.replication.HeldJournals;
import io.regionfs.memory.store.BackupReplicas;
import io.regionfs.memory.store.LentMemory;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.metadata.delegation.JournalReplay;
import io.regionfs.proto.Delegated;
import java.util.List;
import java.util.OptionalLong;

/**
 * Where a node sends the journals of other nodes.
 *
 * @param metadata waits until the service answers
 */
record JournalsAtService(MetadataClient metadata, NodeId self, LentMemory lent)
    implements HeldJournals.Service {
  @Override
  public boolean isAlive(NodeId node) {
    return metadata.isAlive(node);
  }

  @Override
  public void send(NodeId node, long id, List<Delegated> commands) {
    JournalReplay.runAsBackup(
        metadata.delegationService(), self, node, id, commands, this::backupBytes);
  }

  private OptionalLong backupBytes(InodeId file) {
    BackupReplicas.Held held = lent.heldCopies().all().get(file);
    return held == null
        ? OptionalLong.empty()
        : OptionalLong.of(held.region().slot().allocatedBytes());
  }
}
