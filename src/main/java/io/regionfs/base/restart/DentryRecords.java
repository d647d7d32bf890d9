package io.regionfs.base.restart;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.restart.RecordTable.Kind;
import java.util.List;

/**
 * Where the kernel has its directories. Another process can take over without these records, so one
 * that has no room is left out. Safe for use by many threads.
 */
public final class DentryRecords {
  /** The slot of a dentry without a record. */
  public static final int NONE = RecordTable.MISSING;

  private final RecordTable table;

  /** The fields are those of {@code fs.fuse.races.KernelDirectories}. */
  public record Saved(int slot, InodeId nodeId, InodeId parent, long place, int state) {}

  DentryRecords(RecordTable table) {
    this.table = table;
  }

  public List<Saved> all() {
    return table.all(Kind.DENTRY).stream().map(this::read).toList();
  }

  private Saved read(int slot) {
    return new Saved(
        slot,
        new InodeId(table.get(slot, 0)),
        new InodeId(table.get(slot, 1)),
        table.get(slot, 2),
        (int) table.get(slot, 3));
  }

  /** Replaces the record in the dentry's slot, and returns the new slot. */
  public int write(Saved dentry) {
    remove(dentry.slot);
    return table.addIfRoom(
        Kind.DENTRY, dentry.nodeId.value(), dentry.parent.value(), dentry.place, dentry.state);
  }

  public void remove(int slot) {
    if (slot != NONE) {
      table.remove(slot);
    }
  }
}
