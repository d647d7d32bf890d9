package io.regionfs.metadata.state;

import io.regionfs.metadata.state.records.Quota;
import io.regionfs.metadata.state.records.Quotas;
import io.regionfs.proto.AddReplica;
import io.regionfs.proto.Export;
import io.regionfs.proto.HiddenNameList;
import io.regionfs.proto.HostAllowanceList;
import io.regionfs.proto.LockRight;
import io.regionfs.proto.SnapshotAllowance;
import io.regionfs.proto.SnapshotDead;
import io.regionfs.proto.SnapshotDelegations;
import io.regionfs.proto.SnapshotHeader;
import io.regionfs.proto.SnapshotMember;
import io.regionfs.proto.SnapshotRecord;
import io.regionfs.proto.SnapshotSession;
import java.util.ArrayList;
import java.util.List;

/** The small parts of a snapshot: everything except inodes, names and dead inodes. */
final class GlobalRecords {
  /** The version of the snapshot's format, and of the way its fingerprint is computed. */
  static final int VERSION = 2;

  /** The format without a cluster's version, which is the only one that 0.9.0 reads. */
  static final int FIRST_VERSION = 1;

  private GlobalRecords() {}

  /** Returns the records of the present state. Called between two commands. */
  static List<SnapshotRecord> records(Namespace namespace) {
    List<SnapshotRecord> records = new ArrayList<>();
    records.add(SnapshotRecord.newBuilder().setHeader(header(namespace)).build());
    namespace
        .cluster()
        .replicas()
        .forEach((id, disk) -> {
          AddReplica replica = AddReplica.newBuilder().setId(id).setDisk(disk).build();
          records.add(SnapshotRecord.newBuilder().setReplica(replica).build());
        });
    for (SnapshotMember member : namespace.nodes().records()) {
      records.add(SnapshotRecord.newBuilder().setMember(member).build());
    }
    for (SnapshotSession session : namespace.replyCache().records()) {
      records.add(SnapshotRecord.newBuilder().setSession(session).build());
    }
    for (Export export : namespace.inodes().exports().records()) {
      records.add(SnapshotRecord.newBuilder().setExport(export).build());
    }
    for (SnapshotDelegations held : namespace.inodes().delegations().records()) {
      records.add(SnapshotRecord.newBuilder().setDelegations(held).build());
    }
    for (LockRight right : namespace.inodes().lockRights().records()) {
      records.add(SnapshotRecord.newBuilder().setLockRight(right).build());
    }
    namespace
        .inodes()
        .lockMarks()
        .all()
        .forEach(mark -> records.add(SnapshotRecord.newBuilder().setLockMark(mark).build()));
    for (HiddenNameList names : namespace.inodes().hiddenNames().records()) {
      records.add(SnapshotRecord.newBuilder().setHiddenNames(names).build());
    }
    Quotas quotas = namespace.inodes().quotas();
    for (Quota quota : quotas.all()) {
      records.add(SnapshotRecord.newBuilder().setQuota(quota.record()).build());
    }
    for (SnapshotAllowance allowance : quotas.allowances().records()) {
      records.add(SnapshotRecord.newBuilder().setAllowance(allowance).build());
    }
    for (HostAllowanceList ofNode : quotas.hosts().records()) {
      records.add(SnapshotRecord.newBuilder().setHostAllowances(ofNode).build());
    }
    return records;
  }

  private static SnapshotHeader header(Namespace namespace) {
    int clusterVersion = namespace.cluster().version();
    return SnapshotHeader.newBuilder()
        .setVersion(clusterVersion == 0 ? FIRST_VERSION : VERSION)
        .setClusterVersion(clusterVersion)
        .setLastStamp(namespace.lastStamp())
        .setCommands(namespace.commands())
        .setLastInode(namespace.lastInode())
        .setClusterId(namespace.clusterId())
        .setLastNode(namespace.nodes().lastId())
        .setNodesVersion(namespace.nodes().version())
        .setInodes(namespace.inodes().count())
        .setQuotasVersion(namespace.inodes().quotas().version())
        .build();
  }

  /** Restores one of these records, or one of dead inodes. Throws if it does not fit the state. */
  static void restore(Namespace namespace, SnapshotRecord record) {
    switch (record.getRecordCase()) {
      case REPLICA -> namespace.cluster().add(record.getReplica());
      case MEMBER -> namespace.nodes().restore(record.getMember());
      case EXPORT -> namespace.inodes().exports().restore(record.getExport());
      case DELEGATIONS -> namespace.inodes().delegations().restore(record.getDelegations());
      case LOCK_MARK -> namespace.inodes().lockMarks().add(record.getLockMark());
      case LOCK_RIGHT -> namespace.inodes().lockRights().add(record.getLockRight());
      case HIDDEN_NAMES -> namespace.inodes().hiddenNames().restore(record.getHiddenNames());
      case QUOTA -> namespace.inodes().quotas().add(new Quota(record.getQuota()));
      case ALLOWANCE -> namespace.inodes().quotas().allowances().restore(record.getAllowance());
      case HOST_ALLOWANCES ->
          namespace.inodes().quotas().hosts().restore(record.getHostAllowances());
      case SESSION -> namespace.replyCache().restore(record.getSession());
      case DEAD -> {
        SnapshotDead dead = record.getDead();
        dead.getInodesList().forEach(inode -> namespace.inodes().addDead(dead.getHome(), inode));
      }
      default -> throw new IllegalArgumentException("unknown record");
    }
  }
}
