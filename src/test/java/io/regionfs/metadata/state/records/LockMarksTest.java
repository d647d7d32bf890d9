package io.regionfs.metadata.state.records;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.metadata.state.LockTable;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.ExpireNode;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.LockMark;
import io.regionfs.proto.LockMarkList;
import io.regionfs.proto.LockState;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Resumed;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Node 1 marks files. Node 2 logs its locks. */
class LockMarksTest {
  private final Tree tree = new Tree();
  private final LockTable locks = new LockTable(tree);
  private final long file = locks.file("f");
  private final LockMarks marks = tree.namespace.inodes().lockMarks();
  private final LockMark mark =
      LockMark.newBuilder().setInode(file).setNode(1).setNumber(5).build();
  private final FileLock held =
      FileLock.newBuilder()
          .setInode(file)
          .setNode(1)
          .setOwner(1)
          .setKind(LockKind.LOCK_KIND_EXCLUSIVE)
          .setLast(9)
          .build();

  private Resumed resume() {
    Operation.Builder join =
        Operation.newBuilder()
            .setAddNode(Objects.requireNonNull(tree.namespace.nodes().find(1)).identity());
    join.getAddNodeBuilder()
        .getResumptionBuilder()
        .setClaimsLocks(true)
        .setFirst(1)
        .setLast(Long.MAX_VALUE)
        .addFiles(file)
        .addLocks(held);
    return tree.run(join).getJoined().getResumed();
  }

  private void end(long number) {
    tree.run(
        Operation.newBuilder()
            .setEndLockMarks(
                LockMarkList.newBuilder().addMarks(mark.toBuilder().setNumber(number))));
  }

  @Test
  void aLateEndSparesALaterMark() {
    tree.run(Operation.newBuilder().setAddLockMark(mark));
    end(4);
    assertThat(marks.of(file)).containsExactly(mark);
    end(5);
    assertThat(marks.isEmpty()).isTrue();
  }

  @Test
  void theNextProcessKeepsLocksUnlessTheMembershipHasEnded() {
    tree.run(Operation.newBuilder().setAddLockMark(mark));
    assertThat(resume().getLostLocksList()).isEmpty();

    tree.run(Operation.newBuilder().setExpireNode(ExpireNode.newBuilder().setNode(1)));
    assertThat(resume().getLostLocksList()).containsExactly(0);
  }

  @Test
  void anUpgradeTakesTheLocksAndTheirWaitersOutOfTheLog() {
    tree.run(Operation.newBuilder().setLock(held));
    FileLock wait = held.toBuilder().setNode(2).setRequest(7).build();
    tree.run(Operation.newBuilder().setLock(wait));

    assertThat(resume())
        .isEqualTo(Resumed.newBuilder().addWaits(wait.toBuilder().setPlace(1)).build());
    assertThat(LockTable.total(tree.namespace)).isZero();
    assertThat(marks.number(file, 1)).isPositive();
  }

  @Test
  void aLoggedLockNeedsAVerdictOnThePresentMarks() {
    FileLock.Builder lock = held.toBuilder().setNode(2);
    tree.run(Operation.newBuilder().setAddLockMark(mark));
    assertThat(tree.run(Operation.newBuilder().setLock(lock)).getDelegatedList()).isNotEmpty();

    lock.setMarks(marks.fingerprint(file));
    assertThat(tree.run(Operation.newBuilder().setLock(lock)).getLock().getState())
        .isEqualTo(LockState.LOCK_STATE_GRANTED);
  }
}
