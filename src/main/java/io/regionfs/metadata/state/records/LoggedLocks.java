package io.regionfs.metadata.state.records;

import io.regionfs.proto.SnapshotLocks;

/** The locks that an old log has left in one inode. Snapshots and fingerprints include them. */
public interface LoggedLocks {
  SnapshotLocks record(long inode);

  void addTo(Fingerprint print);
}
