package io.regionfs.metadata.server.raft;

import java.time.Duration;

/**
 * Measurements of the last snapshot that this replica took.
 *
 * @param count the number of snapshots since the log was opened
 * @param pause how long commands had to wait for the snapshot
 * @param writing how long the snapshot was being written while commands continued
 * @param bytes the size of its file
 */
public record LatestSnapshot(long count, Duration pause, Duration writing, long bytes) {
  static final LatestSnapshot NONE = new LatestSnapshot(0, Duration.ZERO, Duration.ZERO, 0);
}
