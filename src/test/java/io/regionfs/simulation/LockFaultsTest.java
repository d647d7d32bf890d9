package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.InodeId;
import org.junit.jupiter.api.Test;

class LockFaultsTest extends WorstMoments {
  private static void lock(OpenFile file) {
    file.lock(new LockRequest(1, true, LockRequest.Kind.EXCLUSIVE, 0, Long.MAX_VALUE, 1), false);
  }

  /** The service has closed the file with the lease, so it would refuse a lock from the journal. */
  @Test
  void aLockOfADelegatedFileRightAfterALostLeaseExcludesOthers() {
    NodeHost holder = cluster.add(AMPLE_BYTES);
    NodeHost other = cluster.add(AMPLE_BYTES);
    // The thread that would return the directories at once is busy with a removed file.
    Runnable deliver = cluster.network.hold(call -> call.request().getOperation().hasDropped());
    open(holder.node(), makeFile(holder.node(), InodeId.ROOT)).close();
    other.files().unlink(InodeId.ROOT, NAME);
    cluster.awaitRenewals();
    InodeId file = makeFile(holder.node(), directory(holder.node()));
    try (OpenFile own = open(holder.node(), file)) {
      holder.files().sync();
      cutOffFromService(holder).run();
      cluster.await(
          () -> holder.node().membership().lostBeforeJoin() > 0, () -> "it has not joined");

      lock(own);

      deliver.run();
      try (OpenFile second = open(other.node(), file)) {
        assertThatThrownBy(() -> lock(second)).hasMessageContaining("EAGAIN");
      }
    }
  }
}
