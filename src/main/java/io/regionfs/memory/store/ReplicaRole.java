package io.regionfs.memory.store;

import io.regionfs.memory.SlotLayout;

/**
 * What this host is for one part of a file. A region begins as {@link #SOLE} or {@link #BACKUP},
 * and can be dropped in any role.
 *
 * <pre>
 * from       to         when
 * SOLE       PRIMARY    it gets a backup: replicas are wanted, or it is about to move
 * PRIMARY    SOLE       its last backup has left the layout
 * PRIMARY    UNDECIDED  it asks the service to promote a backup, or its process has started again
 * UNDECIDED  PRIMARY    the layout names this host as the primary, and has or wants backups
 * UNDECIDED  SOLE       the layout names only this host
 * UNDECIDED  BACKUP     another host was promoted, and the layout keeps this one
 * BACKUP     CANDIDATE  it asks to be promoted, in a move or a fail-over, or is of a new part
 * CANDIDATE  BACKUP     the service has refused, or has named another primary
 * CANDIDATE  UNDECIDED  the service has agreed; the region now counts for quotas
 * </pre>
 */
public enum ReplicaRole {
  /** The primary, without backups. Other hosts and the kernel change the bytes themselves. */
  SOLE(SlotLayout.ALONE),

  /** The primary. Every change goes through its {@link ChangeOrder}. */
  PRIMARY(SlotLayout.HAS_COPIES),

  /** Refuses everything with EAGAIN: only the layout at the service says whose the part is. */
  UNDECIDED(SlotLayout.MOVING),

  /** Only who knows the backup's number reaches it. */
  BACKUP(SlotLayout.IS_COPY),

  /** A backup that may be the primary already. Clients get EAGAIN until that is known. */
  CANDIDATE(SlotLayout.IS_COPY);

  private final long slotState;

  ReplicaRole(long slotState) {
    this.slotState = slotState;
  }

  /** What the slot keeps for the next process. */
  long slotState() {
    return slotState;
  }

  /** The role in which a region is found. A former primary may have been replaced meanwhile. */
  static ReplicaRole foundIn(long slotState) {
    return slotState == SlotLayout.ALONE
        ? SOLE
        : slotState == SlotLayout.IS_COPY ? BACKUP : UNDECIDED;
  }

  boolean mayBecome(ReplicaRole next) {
    return switch (this) {
      case SOLE -> next == PRIMARY;
      case PRIMARY -> next == SOLE || next == UNDECIDED;
      case UNDECIDED -> next == PRIMARY || next == SOLE || next == BACKUP;
      case BACKUP -> next == CANDIDATE;
      case CANDIDATE -> next == BACKUP || next == UNDECIDED;
    };
  }
}
