package io.regionfs.metadata.state.legacy;

import io.regionfs.base.model.Layout;
import io.regionfs.metadata.state.commands.LayoutCommands;
import io.regionfs.metadata.state.commands.OldLogReplay;
import io.regionfs.metadata.state.commands.Sessions;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.Acquire;
import io.regionfs.proto.AddNode;
import io.regionfs.proto.Create;
import io.regionfs.proto.Delegated;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Resumed;
import io.regionfs.proto.Resumption;
import io.regionfs.proto.SnapshotLocks;
import java.util.List;

/** The only way into this package. A namespace makes one when it meets its first old entry. */
public final class LegacyCommands implements OldLogReplay {
  private final Nodes nodes;
  private final LegacyNodes oldNodes;
  private final LegacyLockCommands locks;
  private final LegacyLayoutCommands layouts;
  private final LegacyTrees trees;

  public LegacyCommands(Inodes inodes, Nodes nodes, Sessions sessions, LayoutCommands layouts) {
    this.nodes = nodes;
    this.oldNodes = new LegacyNodes(inodes, nodes);
    this.locks = new LegacyLockCommands(inodes, nodes, sessions);
    this.layouts = new LegacyLayoutCommands(inodes, nodes, layouts, oldNodes);
    this.trees = new LegacyTrees(inodes);
  }

  /** Applies a command that no release since 0.9.0 gives. */
  public Reply run(Operation operation, long nowNanos) {
    return switch (operation.getOperationCase()) {
      case LOCK, CANCEL_LOCK, END_LOCKS -> locks.run(operation);
      case TAKE_LOCK_RIGHT -> locks.take(operation.getTakeLockRight());
      case RETURN_LOCK_RIGHT -> locks.takeBack(operation.getReturnLockRight());
      case MOVE_FILE -> layouts.move(operation.getMoveFile());
      case SET_COPIES -> layouts.setCopies(operation.getSetCopies());
      case TAKE_HOME -> layouts.takeHome(operation.getTakeHome());
      case ACQUIRE -> {
        Acquire tree = operation.getAcquire();
        yield trees.acquire(tree, nodes.isLiving(tree.getNode()), nowNanos);
      }
      default -> throw new IllegalArgumentException(operation.getOperationCase() + " is not old");
    };
  }

  /** Whether the leader has checked a request against other marks than the file has now. */
  public boolean needsNewVerdict(FileLock lock) {
    return locks.needsNewVerdict(lock);
  }

  /** EOPNOTSUPP if the cluster uses a feature that the node does not know. */
  public void checkJoin(AddNode node) {
    oldNodes.checkJoin(node);
  }

  /** Turns the logged locks that an upgraded node has kept into marks. */
  public void handOverLocks(int node, Resumption kept, Resumed.Builder resumed) {
    locks.handOver(node, kept, resumed);
  }

  public void restoreLocks(Inode inode, SnapshotLocks record) {
    locks.restore(inode, record);
  }

  @Override
  public void require(Ability ability) {
    oldNodes.require(ability);
  }

  @Override
  public boolean allHave(Ability ability) {
    return oldNodes.allHave(ability);
  }

  @Override
  public boolean allowsParts(Inode file, Layout asked) {
    return oldNodes.allowsParts(file, asked);
  }

  @Override
  public Layout stripesOf(Create create) {
    return LegacyLayoutCommands.stripesOf(create);
  }

  @Override
  public void endLocks(Inode inode, int node) {
    locks.endAll(inode, node);
  }

  @Override
  public List<FileLock> keepLocks(
      Inode inode, int node, List<FileLock> kept, List<FileLock> repeated) {
    return locks.keepOnly(inode, node, kept, repeated);
  }

  @Override
  public void endLockRights(int node, Resumption kept) {
    locks.endRights(node, kept);
  }

  @Override
  public List<Long> heldWithin(Acquire tree) {
    return trees.heldWithin(tree);
  }

  @Override
  public void returnTrees(Delegated batch) {
    if (batch.getJournal() == 0) {
      trees.returnOfEarlierRun(batch);
    } else {
      batch.getReturnedList().forEach(trees::returned);
    }
  }
}
