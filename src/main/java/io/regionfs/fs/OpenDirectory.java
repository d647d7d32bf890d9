package io.regionfs.fs;

import io.regionfs.base.model.FileType;
import io.regionfs.base.model.InodeId;

/** A directory being listed. */
public interface OpenDirectory extends AutoCloseable {
  /** The cookie of "..". */
  long AFTER_DOTS = 2;

  /**
   * Offers the entries after the cookie (0: all) to the receiver, "." and ".." first. Ends when the
   * receiver returns false or the directory ends. Entries that exist throughout are offered exactly
   * once, whatever changes meanwhile. Those that are added after the listing has begun are not
   * offered. ENOENT if the directory was removed.
   */
  void list(long afterCookie, Receiver receiver);

  @Override
  void close();

  /** Takes directory entries. */
  @FunctionalInterface
  interface Receiver {
    /**
     * @param cookie to continue after this entry
     * @return false if there is no room: the entry was not taken
     */
    boolean entry(byte[] name, InodeId inode, FileType type, long cookie);
  }
}
