package io.regionfs.metadata.state;

import io.regionfs.base.model.Errno;
import io.regionfs.metadata.state.records.Fingerprint;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.metadata.state.records.RefusedException;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.AddReplica;
import java.util.Map;
import java.util.TreeMap;

/**
 * The cluster's id and version, and every replica that the metadata service ever had, with the id
 * of its disk. Removed replicas stay in the list, so that their numbers are not used again: a
 * replica that forgot its votes under a known number could help to elect two leaders.
 */
final class ClusterIdentity {
  private final TreeMap<Integer, Long> diskById = new TreeMap<>();
  private String id = "";

  /** 0 until it is raised for the first time. */
  private int version;

  String id() {
    return id;
  }

  boolean isFounded() {
    return !id.isEmpty();
  }

  /** Sets the cluster's id. EINVAL if it is empty. */
  void found(String clusterId) {
    if (clusterId.isEmpty()) {
      throw new RefusedException(Errno.EINVAL, "a cluster needs an id");
    }
    id = clusterId;
  }

  void restore(String clusterId, int loggedVersion) {
    id = clusterId;
    version = loggedVersion;
  }

  int version() {
    return version;
  }

  /** EBUSY if an older node has joined since the leader has looked. */
  void raiseVersion(int next, Nodes nodes) {
    Nodes.Member older = nodes.livingWithout(node -> node.getRelease() >= next);
    if (older != null) {
      throw new RefusedException(Errno.EBUSY, older.identity().getName() + " is older");
    }
    version = Math.max(version, next);
  }

  /** EPROTONOSUPPORT if the version has risen since the leader has admitted the node. */
  void checkRelease(AddNode node) {
    if (node.getRelease() < version) {
      throw new RefusedException(
          Errno.EPROTONOSUPPORT, "the cluster's version has risen to " + version + " meanwhile");
    }
  }

  /** EXDEV if the client belongs to another cluster. */
  void check(String clusterId) {
    if (!clusterId.isEmpty() && !clusterId.equals(id)) {
      throw new RefusedException(
          Errno.EXDEV,
          (isFounded() ? "this is cluster " + id : "this cluster is not founded yet")
              + ", the client belongs to "
              + clusterId);
    }
  }

  void add(AddReplica replica) {
    if (replica.getId() <= 0 || replica.getDisk() == 0) {
      throw new RefusedException(
          Errno.EINVAL, "a replica needs a number from 1 and the id of its disk");
    }
    Long known = diskById.putIfAbsent(replica.getId(), replica.getDisk());
    if (known != null && known != replica.getDisk()) {
      throw new RefusedException(
          Errno.EEXIST,
          "replica "
              + replica.getId()
              + " was a member with another disk; if that one is lost, remove the replica and add it"
              + " under a number that was never used");
    }
  }

  /** The id of the replica's disk; 0 if there is no such replica. */
  long disk(int replica) {
    return diskById.getOrDefault(replica, 0L);
  }

  Map<Integer, Long> replicas() {
    return diskById;
  }

  void addTo(Fingerprint print) {
    print.add(id);
    if (version != 0) {
      print.add(version);
    }
    diskById.forEach((replica, disk) -> print.add(replica).add(disk));
  }
}
