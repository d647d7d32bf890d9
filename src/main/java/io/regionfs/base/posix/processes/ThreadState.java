package io.regionfs.base.posix.processes;

/**
 * What a thread is doing. Source: proc_pid_stat(5).
 *
 * @param userTicks its processor time outside the kernel
 */
public record ThreadState(char state, long userTicks) {
  /** Of a thread that this process may not see. */
  public static final ThreadState HIDDEN = new ThreadState('?', 0);

  static final ThreadState ENDED = new ThreadState('X', 0);

  /** Whether it is in a wait that no signal ends, as for a locked page. */
  public boolean isBlocked() {
    return state == 'D';
  }

  /** Whether it is in any other wait, or has ended. */
  public boolean isAsleep() {
    return state != 'R' && !isBlocked() && !equals(HIDDEN);
  }
}
