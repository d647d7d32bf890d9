package io.regionfs.simulation;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.fs.OpenFile;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A file whose bytes programs of all nodes use at once. A subclass knows what they may see. */
abstract class SharedFile {
  static final int CHOICES = 12;

  /** The choice of a write. */
  static final int WRITE = 0;

  /** The choice of a change of the size. */
  static final int RESIZE = 7;

  final InodeId directory;
  final Name name;
  final Scheduler scheduler;
  final Faults faults;

  /** Null until it is made. */
  @Nullable InodeId inode;

  /** Whether somebody has begun to remove its name. */
  boolean removed;

  /** Whether somebody has begun to seal it. */
  boolean sealed;

  /** How many programs have it open or are opening it, also killed ones. */
  int users;

  private final int longOneIn;
  private long lastNumber;

  SharedFile(InodeId directory, Name name, Scheduler scheduler, Faults faults) {
    this.faults = faults;
    this.directory = directory;
    this.name = name;
    this.scheduler = scheduler;
    this.longOneIn = scheduler.oneOf(List.of(2, 10, 50));
  }

  /**
   * Makes some calls.
   *
   * @param choice which ones; below {@link #CHOICES}
   */
  abstract void use(Program program, OpenFile file, boolean mayWrite, int choice)
      throws InterruptedException;

  /** Makes one write and no other call, unless all changes need a lock. */
  abstract void writeOnce(Program program, OpenFile file);

  /** Looks only at the size of the file, as {@code tail -f} does. */
  abstract void poll(Program program);

  abstract void readAll(Program program, OpenFile file);

  /** Whether all changes have returned, so that the copies have to be equal. */
  abstract boolean isCertain();

  boolean isFull() {
    return false;
  }

  final boolean isLost() {
    return inode != null && (faults.outages.isLost(inode) || faults.outages.buffers.isLost(inode));
  }

  final long nextNumber() {
    return ++lastNumber;
  }

  /** Whole words: often a few, sometimes more than a stripe. */
  final int someLength() {
    int most =
        scheduler.oneOf(scheduler.oneIn(longOneIn) ? List.of(4096, 20_000) : List.of(8, 512));
    return Long.BYTES * (1 + scheduler.random.nextInt(most));
  }

  /** Whether the call has left nothing in the file. */
  static boolean isRefusal(FsException e) {
    return e.errno() == Errno.ENOSPC || e.errno() == Errno.EDQUOT;
  }

  final void tell(Program program, String what) {
    scheduler.story.tell(toString(), program + " " + this + ": " + what);
  }

  final void fail(String what) {
    scheduler.story.fail(toString(), this + ": " + what);
  }

  @Override
  public final String toString() {
    return name.toString();
  }
}
