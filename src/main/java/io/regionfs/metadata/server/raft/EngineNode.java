package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.ReplicatorGroup;
import com.alipay.sofa.jraft.core.NodeImpl;
import com.alipay.sofa.jraft.core.ReplicatorType;
import com.alipay.sofa.jraft.entity.PeerId;
import com.alipay.sofa.jraft.rpc.impl.AbstractClientService;

/** The engine's node, which also repairs what a failed transfer of leadership leaves behind. */
final class EngineNode extends NodeImpl {
  EngineNode(String group, PeerId self) {
    super(group, self);
  }

  /**
   * Makes a leader replicate to this voter. The engine keeps a list of the voters that it could not
   * reach when it was elected. A transfer of leadership clears that list, and if the transfer
   * fails, the engine would not call them again in its term.
   */
  void replicateTo(PeerId voter) {
    if (!isLeader()
        || !(getRpcService() instanceof AbstractClientService service
            && service.getRpcClient() instanceof EngineClient client)) {
      return;
    }
    ReplicatorGroup replicators = client.replicators();
    if (replicators.contains(voter)) {
      return;
    }
    writeLock.lock();
    try {
      if (isLeader() && listPeers().contains(voter)) {
        replicators.addReplicator(voter, ReplicatorType.Follower, /* sync= */ false);
      }
    } finally {
      writeLock.unlock();
    }
  }
}
