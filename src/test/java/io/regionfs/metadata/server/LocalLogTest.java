package io.regionfs.metadata.server;

import io.regionfs.metadata.server.log.ReplicatedLog;
import io.regionfs.metadata.state.MetaReplicaState;

class LocalLogTest extends ReplicatedLogContract {
  private final MetaReplicaState replicaState = new MetaReplicaState();
  private final LocalLog log = new LocalLog(replicaState);

  @Override
  protected ReplicatedLog log() {
    return log;
  }

  @Override
  protected MetaReplicaState replica() {
    return replicaState;
  }
}
