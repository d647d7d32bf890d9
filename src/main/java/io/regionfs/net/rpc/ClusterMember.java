package io.regionfs.net.rpc;

import io.regionfs.proto.Addressee;
import io.regionfs.proto.Sender;

/** Who a process is, once it has joined a cluster. */
public record ClusterMember(String cluster, Sender process) {
  public boolean is(Addressee addressee) {
    return addressee.getNode() == process.getNode()
        && (addressee.getCluster().isEmpty() || addressee.getCluster().equals(cluster));
  }
}
