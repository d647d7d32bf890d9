package io.regionfs.memory.store;

import io.regionfs.base.model.RegionStat;
import io.regionfs.memory.store.slots.RegionSlot;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Carries out the transitions of a region's {@link ReplicaRole}, under the region's exclusive lock.
 * Those of backups hold the lock of {@link BackupReplicas} instead.
 *
 * <p>The size word changes its epoch whenever other hosts lose the right to write. So a host that
 * has stored bytes before a transition and swaps the size after it writes them again, wherever the
 * region is then.
 */
public final class RegionRole {
  private final RegionSlot slot;
  private final RegionMemory memory;
  private final RegionLock lock;
  private final LentSlot lentSlot;

  RegionRole(RegionSlot slot, RegionMemory memory, RegionLock lock, LentSlot lentSlot) {
    this.slot = slot;
    this.memory = memory;
    this.lock = lock;
    this.lentSlot = lentSlot;
  }

  public boolean is(ReplicaRole role) {
    return lock.role() == role;
  }

  /** The only place where a role changes. */
  void become(ReplicaRole next) {
    if (!lock.role().mayBecome(next)) {
      throw new IllegalStateException(
          "region " + lock.inode() + " is " + lock.role() + " and cannot become " + next);
    }
    slot.setState(next.slotState());
    lock.role(next);
  }

  /**
   * Whether another host may have replaced this primary. Other hosts do not believe its slot then:
   * they read the size there without an exposure.
   */
  public void setInDoubt(boolean inDoubt) {
    lock.exclusive();
    try {
      if (is(ReplicaRole.PRIMARY)) {
        slot.setState((inDoubt ? ReplicaRole.UNDECIDED : ReplicaRole.PRIMARY).slotState());
      }
    } finally {
      lock.unlockExclusive();
    }
  }

  /**
   * From SOLE to PRIMARY. Other hosts have to ask again before they write.
   *
   * @param mayChange whether the thread that asks may change the region
   * @return false if programs of this host use the file through the kernel, or if its role has
   *     changed
   */
  public boolean beginBackups(BooleanSupplier mayChange) {
    lock.exclusive();
    try {
      if (lentSlot.direct() != null || !is(ReplicaRole.SOLE)) {
        return false;
      }
      memory.closeWritableExposures();
      slot.shrinkTo(Long.MAX_VALUE);
      become(ReplicaRole.PRIMARY);
      lock.allowChanges(mayChange);
      return true;
    } finally {
      lock.unlockExclusive();
    }
  }

  /** From PRIMARY to SOLE. The caller holds the order of changes, and the layout has no backups. */
  public void endBackups() {
    ifAlive(() -> {
      become(ReplicaRole.SOLE);
      lock.allowChanges(null);
    });
  }

  /**
   * From PRIMARY to UNDECIDED. Only afterwards may the service promote a backup, so that nobody
   * reads old bytes here while others write new ones there.
   *
   * @return the final size and times
   */
  public RegionStat suspend() {
    lock.exclusive();
    try {
      memory.closeExposures(0, Long.MAX_VALUE);
      become(ReplicaRole.UNDECIDED);
      // Other hosts do not rely on the size in the slot of a direct region: they ask this host.
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, true);
      return slot.stat();
    } finally {
      lock.unlockExclusive();
    }
  }

  /**
   * From UNDECIDED to PRIMARY or SOLE.
   *
   * @param mayChange as in {@link #beginBackups}; null: the region has no backups
   */
  public void resume(@Nullable BooleanSupplier mayChange) {
    ifAlive(() -> {
      slot.sizeWord().beginEpoch(Long.MAX_VALUE, false);
      lock.allowChanges(mayChange);
      become(mayChange == null ? ReplicaRole.SOLE : ReplicaRole.PRIMARY);
    });
  }

  /**
   * Notes whether the region should have backups, also for the next process. If it should, its file
   * is not given to the kernel.
   */
  public void wantBackups(boolean now) {
    ifAlive(() -> {
      if (now != slot.wantsCopies()) {
        slot.setWantsCopies(now);
      }
    });
  }

  private void ifAlive(Runnable change) {
    if (lock.exclusiveIfAlive()) {
      try {
        change.run();
      } finally {
        lock.unlockExclusive();
      }
    }
  }
}
