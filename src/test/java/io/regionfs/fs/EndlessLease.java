package io.regionfs.fs;

/** The lease of a node that is never cut off. */
public final class EndlessLease {
  public static final NodeLease HELD = new NodeLease(() -> true, () -> 0, () -> 0);

  private EndlessLease() {}
}
