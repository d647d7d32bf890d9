package io.regionfs.memory.remote;

import org.jspecify.annotations.Nullable;

/** A write under a {@link WriteLease}. It is made at each copy and at the home. */
@FunctionalInterface
interface LeasedWrite {
  void at(RemoteRegion place);

  /**
   * Begins with the write at one place. Returns null if only {@link #at} can make it.
   *
   * @param announced as in {@link StartedWrite#begin}
   */
  default @Nullable StartedWrite startAt(RemoteRegion place, boolean announced) {
    return null;
  }
}
