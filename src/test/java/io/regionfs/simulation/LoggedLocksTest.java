package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.InodeId;
import io.regionfs.proto.FileLock;
import io.regionfs.proto.LockKind;
import io.regionfs.proto.LockState;
import io.regionfs.proto.Operation;
import org.junit.jupiter.api.Test;

/** Host c sends the commands of a node of 0.4.0. */
class LoggedLocksTest extends LockCases {
  private FileLock.Builder lock(InodeId inode, LockKind kind, long request) {
    return FileLock.newBuilder()
        .setInode(inode.value())
        .setNode(c.id().value())
        .setOwner(1)
        .setKind(kind)
        .setLast(9)
        .setRequest(request);
  }

  private LockState send(Operation.Builder command) {
    return c.metadata().delegationService().send(command).getLock().getState();
  }

  private LockState ask(InodeId inode, LockKind kind, long request) {
    var unused = open(c.node(), inode);
    return send(Operation.newBuilder().setLock(lock(inode, kind, request)));
  }

  @Test
  void oldAndNewNodesShareALockAndExcludeEachOther() {
    OpenFile shared = open(a.node(), file);
    shared.lock(request(1, LockRequest.Kind.SHARED), false);
    assertThat(ask(file, LockKind.LOCK_KIND_EXCLUSIVE, 0)).isEqualTo(LockState.LOCK_STATE_DENIED);
    assertThat(ask(file, LockKind.LOCK_KIND_SHARED, 0)).isEqualTo(LockState.LOCK_STATE_GRANTED);
    shared.close();
    failOver();

    assertRefused(a);
    assertThat(open(b.node(), file).conflicting(exclusive(1))).isNotNull();
  }

  @Test
  void theyWaitInOneQueue() {
    OpenFile held = locked(a, file);
    assertThat(ask(file, LockKind.LOCK_KIND_EXCLUSIVE, 7)).isEqualTo(LockState.LOCK_STATE_WAITING);
    var last = waiting(b, file, 1);
    var hints = cluster.network.record(call -> call.request().getRecall().getGrantedCount() > 0);
    held.close();
    cluster.pass(MOMENT);

    assertThat(hints).hasSize(1);
    assertThat(ask(file, LockKind.LOCK_KIND_EXCLUSIVE, 7)).isEqualTo(LockState.LOCK_STATE_GRANTED);
    cluster.pass(MOMENT);
    assertThat(last).isNotDone();
    ask(file, LockKind.LOCK_KIND_UNLOCK, 0);
    cluster.pass(MOMENT);
    assertThat(last).isCompleted();
  }

  @Test
  void aCancelledRequestLeavesTheQueue() {
    OpenFile held = locked(a, file);
    ask(file, LockKind.LOCK_KIND_EXCLUSIVE, 7);
    send(Operation.newBuilder().setCancelLock(lock(file, LockKind.LOCK_KIND_EXCLUSIVE, 7)));
    held.close();

    locked(b, file).close();
  }

  @Test
  void aDeadlockBetweenThemIsFound() {
    InodeId second = secondFile();
    var unused = locked(a, file);
    ask(second, LockKind.LOCK_KIND_EXCLUSIVE, 0);
    var first = waiting(a, second, 1);
    ask(file, LockKind.LOCK_KIND_EXCLUSIVE, 7); // it waits for the claim of host a
    cluster.pass(MOMENT);

    assertThatThrownBy(() -> ask(file, LockKind.LOCK_KIND_EXCLUSIVE, 7))
        .hasMessageContaining("EDEADLK");
    ask(second, LockKind.LOCK_KIND_UNLOCK, 0);
    cluster.join(first).close();
  }
}
