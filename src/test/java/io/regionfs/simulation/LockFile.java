package io.regionfs.simulation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.OpenFile;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/**
 * An empty file that programs keep open to lock its ranges. It is never removed, so a request is
 * never answered with ESTALE. A lock holds from the return of its request until its node learns of
 * the loss of a further lease.
 */
final class LockFile {

  private static final Name NAME = Name.of("locks");
  private static final int BYTES = 8;

  private final Scheduler scheduler;
  private final Faults faults;
  private final InodeId directory;
  private final List<Holding> holdings = new ArrayList<>();
  private long lastOwner;

  private record Holding(NodeHost.Node node, LockRequest lock, long lostLeases) {
    boolean isKept() {
      return node.membership().lostLeases() == lostLeases;
    }

    boolean isValid() {
      return !node.process().isDead() && node.membership().areLocksHeld() && isKept();
    }

    boolean excludes(Holding other) {
      return lock.first() <= other.lock.last()
          && other.lock.first() <= lock.last()
          && List.of(lock.kind(), other.lock.kind()).contains(LockRequest.Kind.EXCLUSIVE);
    }
  }

  LockFile(NodeHost.Node node, InodeId directory, Scheduler scheduler, Faults faults) {
    this.scheduler = scheduler;
    this.faults = faults;
    this.directory = directory;
    var _ = node.calls().makeFile(directory, NAME, 0666, Program.CALLER);
  }

  void work(NodeHost.Node node) throws InterruptedException {
    long owner = ++lastOwner;

    try (OpenFile file =
        node.calls()
            .open(node.calls().inodeOf(directory, NAME), Program.O_RDONLY, Program.CALLER)) {
      while (!faults.areOver() && !scheduler.oneIn(30)) {
        faults.rest(
            node.process(), scheduler.someNanos(Duration.ofSeconds(1), Duration.ofSeconds(15)));

        lockOnce(node, file, owner);
      }
    } catch (FsException e) {
      if (!Cause.isNamed(e)) {
        scheduler.story.fail(NAME.toString(), e);
      }
    }
  }

  private void lockOnce(NodeHost.Node node, OpenFile file, long owner) throws InterruptedException {
    int first = scheduler.random.nextInt(BYTES);
    int last = first + scheduler.random.nextInt(2);
    LockRequest.Kind kind =
        scheduler.oneIn(3) ? LockRequest.Kind.EXCLUSIVE : LockRequest.Kind.SHARED;
    LockRequest lock = new LockRequest(owner, false, kind, first, last, 1);
    boolean wait = scheduler.oneIn(2);
    tell(node + " asks for " + lock);
    try {
      file.lock(lock, wait);
    } catch (FsException e) {
      if (wait || e.errno() != Errno.EAGAIN) {
        throw e;
      }
      return;
    }
    tell(node + " has " + lock);
    Holding own = new Holding(node, lock, node.membership().lostLeases());
    holdings.add(own);
    check(own, file);
    node.process()
        .sleep(Duration.ofNanos(scheduler.someNanos(Duration.ofMillis(1), Duration.ofSeconds(1))));
    check(own, file);
    holdings.remove(own);
    tell(node + " releases " + lock);
    file.lock(new LockRequest(owner, false, LockRequest.Kind.UNLOCK, first, last, 1), false);
  }

  private void check(Holding own, OpenFile file) {
    for (Holding other : holdings) {
      if (!other.equals(own) && own.excludes(other) && own.isValid() && other.isValid()) {
        fail(own + " conflicts with " + other);
      }
    }
    try {
      file.changeUnderLocks(() -> {});
      if (!own.isKept()) {
        fail(own.node + " may write under a lost lock");
      }
    } catch (FsException e) {
      if (own.isKept()) {
        fail(own.node + " has lost no lease since it got its lock, but: " + e.getMessage());
      }
    }
  }

  private void tell(String what) {
    scheduler.story.tell(NAME.toString(), what);
  }

  private void fail(String what) {
    scheduler.story.fail(NAME.toString(), what);
  }
}
