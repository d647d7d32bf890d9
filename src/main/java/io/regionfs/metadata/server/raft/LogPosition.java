package io.regionfs.metadata.server.raft;

import com.alipay.sofa.jraft.entity.PeerId;
import java.util.List;

/** The voters and the indexes of a replica's log at one moment. */
record LogPosition(List<PeerId> voters, long appliedIndex, long lastIndex, long snapshotIndex) {
  static final LogPosition UNKNOWN = new LogPosition(List.of(), 0, 0, 0);
}
