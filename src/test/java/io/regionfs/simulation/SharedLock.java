package io.regionfs.simulation;

import io.regionfs.meta.Lock;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** A file that all nodes lock in turn. Two of them must never both be allowed to write under it. */
final class SharedLock {
  private static final Lock WHOLE_FILE = new Lock(1, true, true, 0, Long.MAX_VALUE, 1);

  private final InodeId file;
  private final Scheduler scheduler;
  private final List<Holding> holdings = new ArrayList<>();

  /**
   * @param lostLeases as before the request
   */
  private record Holding(NodeHost.Node node, long lostLeases) {
    boolean mayWrite() {
      return !node.process().isDead()
          && node.membership().areLocksHeld()
          && node.membership().lostLeases() == lostLeases;
    }
  }

  SharedLock(InodeId file, Scheduler scheduler) {
    this.file = file;
    this.scheduler = scheduler;
  }

  void holdForAWhile(NodeHost.Node node) throws InterruptedException {
    Holding own = new Holding(node, node.membership().lostLeases());
    try {
      var unused = node.metadata().open(file, false);
      node.metadata().lock(file, WHOLE_FILE, true, false);
    } catch (FsException e) {
      if (e.errno() == Errno.ESTALE && node.membership().lostLeases() != own.lostLeases) {
        return; // the open has ended with the lease
      }
      throw e;
    }
    holdings.add(own);
    // A node that is cut off goes on, so that it is still there when another gets the lock.
    int looks = 1 + scheduler.random.nextInt(80);
    while (looks-- > 0 || !node.membership().isLeaseHeld()) {
      List<String> writers =
          holdings.stream().filter(Holding::mayWrite).map(one -> one.node.process().host).toList();
      if (writers.size() > 1) {
        scheduler.story.fail(writers + " hold the same lock");
      }
      node.process().sleep(Duration.ofMillis(50));
    }
    holdings.remove(own);
    node.metadata().unlock(file, WHOLE_FILE);
  }
}
