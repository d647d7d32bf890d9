package io.regionfs.metadata.state.commands;

import io.regionfs.base.model.Layout;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.Resumption;
import java.util.List;

/**
 * What a command does besides when it is replayed from the log or the journal of an old release. A
 * command asks for this object only after it has met something that today's commands never make:
 * logged locks, a whole tree, stripes without a layout, or a living node from before 0.9.0.
 */
public interface OldLogReplay {
  /** What some old nodes lack. */
  enum Ability {
    MOVES,
    COPIES,
    LAYOUTS,
    CACHES,
    CACHE_OPTIONS,
    EVICTION
  }

  /** EOPNOTSUPP, with the name of the host, if a living node lacks the ability. */
  void require(Ability ability);

  boolean allHave(Ability ability);

  /** Whether all living nodes can use a new file with these parts. */
  boolean allowsParts(Inode file, Layout asked);

  /** The layout of a new file whose command names stripes, but no layout. */
  Layout stripesOf(Create create);

  /** Ends the logged locks and requests of a node, before its open ends. */
  void endLocks(Inode inode, int node);

  /**
   * Ends those that the node's new process has not taken over.
   *
   * @return the ranges that are still held
   */
  List<FileLock> keepLocks(Inode inode, int node, List<FileLock> kept, List<FileLock> repeated);

  /** Turns the lock rights of a node into the locks that its new process has taken over. */
  void endLockRights(int node, Resumption kept);

  /** The parts of a tree that its node has to return before it can get the whole. */
  List<Long> heldWithin(Acquire tree);

  /** Frees the directories that the batch returns, with their files. */
  void returnTrees(Delegated batch);
}
