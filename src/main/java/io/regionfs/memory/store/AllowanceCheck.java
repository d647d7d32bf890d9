package io.regionfs.memory.store;

import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.AllowanceService;
import org.jspecify.annotations.Nullable;

/**
 * Compares the memory that files of this home use with what the metadata service counts. Programs
 * may change the files at the same time.
 */
public final class AllowanceCheck {
  private final LentMemory memory;
  private final Allowances allowances;
  private final @Nullable AllowanceService service;
  private final boolean repair;
  private final long start;
  private long files;
  private long different;

  AllowanceCheck(
      LentMemory memory,
      Allowances allowances,
      @Nullable AllowanceService service,
      boolean repair) {
    this.memory = memory;
    this.allowances = allowances;
    this.service = service;
    this.repair = repair;
    this.start = memory.environment().nanos();
  }

  /** Does nothing if no quota limits the memory of files. */
  void run() {
    if (service != null) {
      service.visitLimited((inode, counted) -> compare(service, inode, counted));
    }
  }

  private void compare(AllowanceService metadata, InodeId inode, long counted) {
    files++;
    LentRegion region = memory.findOrNull(inode);
    long held = region == null ? 0 : region.lentSlot().heldBytes();
    if (held == counted || allowances.isInUse(inode, counted, start)) {
      return;
    }
    different++;
    if (repair && region != null) {
      allowances.giveBack(region.lentSlot());
    } else if (repair) {
      var _ = metadata.request(inode, 0, 0, 0);
    }
  }

  /** How many files of this home a quota limits. */
  public long files() {
    return files;
  }

  /** How many of them use another amount of memory than counts. */
  public long different() {
    return different;
  }
}
