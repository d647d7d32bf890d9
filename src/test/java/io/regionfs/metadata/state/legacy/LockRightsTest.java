package io.regionfs.metadata.state.legacy;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.state.LockTable;
import io.regionfs.metadata.state.MetaReplicaState;
import io.regionfs.metadata.state.Tree;
import io.regionfs.metadata.state.records.LockRights;
import io.regionfs.proto.AcquireInodes;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.JournalEpoch;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.LockRight;
import io.regionfs.proto.LockState;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Reply;
import io.regionfs.proto.Resumption;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** Node 1 has the right to grant the locks of a file. */
class LockRightsTest {
  private final Tree tree = new Tree();
  private final LockTable locks = new LockTable(tree);
  private final long file = locks.file("f");
  private final LockRight right =
      LockRight.newBuilder().setInode(file).setNode(1).setNumber(5).build();
  private final FileLock held =
      FileLock.newBuilder()
          .setInode(file)
          .setNode(1)
          .setOwner(1)
          .setKind(LockKind.LOCK_KIND_EXCLUSIVE)
          .setLast(9)
          .build();

  LockRightsTest() {
    tree.run(Operation.newBuilder().setTakeLockRight(right));
  }

  private Reply lockByAnother() {
    return locks.lock(file, 2, 1, LockKind.LOCK_KIND_SHARED, 0, 9, 0);
  }

  @Test
  void aLateReturnDoesNotEndALaterRight() {
    tree.run(Operation.newBuilder().setReturnLockRight(right.toBuilder().setNumber(4)));
    assertThat(lockByAnother().getDelegatedList()).containsExactly(LockRights.key(file));

    tree.run(Operation.newBuilder().setReturnLockRight(right.toBuilder().addHeld(held)));
    assertThat(lockByAnother().getLock().getState()).isEqualTo(LockState.LOCK_STATE_DENIED);
  }

  @Test
  void theNextProcessBringsTheLocks() {
    Operation.Builder join =
        Operation.newBuilder()
            .setAddNode(Objects.requireNonNull(tree.namespace.nodes().find(1)).identity());
    Resumption.Builder kept = join.getAddNodeBuilder().getResumptionBuilder().addFiles(file);
    tree.run(join);
    assertThat(lockByAnother().getDelegatedList()).isNotEmpty();

    kept.setFirst(1).setLast(Long.MAX_VALUE).addLocks(held);
    assertThat(tree.run(join).getJoined().getResumed().getLostLocksList()).isEmpty();
    assertThat(lockByAnother().getLock().getState()).isEqualTo(LockState.LOCK_STATE_DENIED);
  }

  @Test
  void aSnapshotKeepsRightsAndEpochs() throws IOException {
    JournalEpoch.Builder holder = JournalEpoch.newBuilder().setNode(2).setJournal(7).setEpoch(3);
    tree.run(
        Operation.newBuilder()
            .setAcquireInodes(
                AcquireInodes.newBuilder()
                    .setHolder(holder)
                    .addInodes(Tree.ROOT)
                    .setTakesVital(true)));
    MetaReplicaState replicaState = new MetaReplicaState();
    tree.history.forEach(replicaState::apply);
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (MetaReplicaState.Snapshot snapshot = replicaState.snapshot()) {
      snapshot.writeTo(bytes);
    }
    replicaState.restore(new ByteArrayInputStream(bytes.toByteArray()));

    assertThat(
            replicaState.<@Nullable LockRight>read(names -> names.inodes().lockRights().find(file)))
        .isEqualTo(right);
    assertThat(
            replicaState.<Boolean>read(
                names -> names.inodes().delegations().isHeldSingly(Tree.ROOT)))
        .isTrue();
  }
}
