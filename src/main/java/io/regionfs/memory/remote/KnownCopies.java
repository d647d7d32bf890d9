package io.regionfs.memory.remote;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.proto.FileBytes;
import io.regionfs.proto.FileBytesList;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/**
 * Which host has a cached copy of which small file, as far as its answers show. Each answer names
 * the host's epoch, which ends with any eviction there. So an answer about one file also confirms
 * all others of that epoch. Each file takes two bytes. Safe for use by many threads.
 */
final class KnownCopies {
  /** For so long an answer counts. A copy may be evicted just after any answer, too. */
  private static final Duration FRESH = Duration.ofMillis(100);

  /** So many neighbouring inode numbers share an array. */
  private static final int GROUP = 256;

  /** The files of removed caches are forgotten only with all others. */
  private static final int MOST_GROUPS = 1 << 16;

  /**
   * @param mark stands for the host and its epoch; never 0
   */
  private record Answer(long epoch, char mark, long askedNanos) {}

  @GuardedBy("this")
  private final Map<NodeId, Answer> latest = new HashMap<>();

  @GuardedBy("this")
  private final Map<Long, char[]> marks = new HashMap<>();

  @GuardedBy("this")
  private char lastMark;

  synchronized void onAnswer(NodeId host, FileBytesList answer, long askedNanos) {
    if (lastMark == Character.MAX_VALUE || marks.size() >= MOST_GROUPS) {
      latest.clear();
      marks.clear();
      lastMark = 0;
    }
    long epoch = answer.getCacheEpoch();
    if (epoch == 0) {
      latest.remove(host);
      return;
    }
    Answer before = latest.get(host);
    char mark = before != null && before.epoch == epoch ? before.mark : ++lastMark;
    latest.put(host, new Answer(epoch, mark, askedNanos));
    for (FileBytes file : answer.getFilesList()) {
      char[] group = marks.computeIfAbsent(file.getInode() / GROUP, key -> new char[GROUP]);
      group[indexOf(file.getInode())] = mark;
    }
  }

  synchronized boolean isKnown(InodeId file, NodeId host, long nowNanos) {
    Answer answer = latest.get(host);
    char[] group = marks.get(file.value() / GROUP);
    return answer != null
        && nowNanos - answer.askedNanos < FRESH.toNanos()
        && group != null
        && group[indexOf(file.value())] == answer.mark;
  }

  private static int indexOf(long inode) {
    return Math.floorMod(inode, GROUP);
  }
}
