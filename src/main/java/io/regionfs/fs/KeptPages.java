package io.regionfs.fs;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.model.InodeId;

/**
 * What the filesystem knows of the kernel's pages of open files, and how it brings them up to date.
 *
 * <p>The methods whose names begin with {@code try} drop the pages that are outdated, and keep the
 * others. They wait as {@link io.regionfs.fs.pages.PageDropper#dropPages} does, and return false if
 * the kernel had better drop all.
 */
public interface KeptPages {
  /** Of a filesystem that records no pages. */
  KeptPages NONE = new KeptPages() {};

  /** The kernel may zero these bytes in its pages, and drops those later. Does not wait. */
  default void onMayBeZeroed(InodeId inode, long from, long to) {}

  /**
   * The kernel is about to drop all pages of the file. Does not wait.
   *
   * @return may be run when it has done so
   */
  @CanIgnoreReturnValue
  default Runnable onDroppingAll(InodeId inode) {
    return () -> {};
  }

  /** An open keeps the current pages of earlier opens. Does not wait. */
  default void onEarlierKept(InodeId inode, long size) {}

  /** Whether the kernel has many pages of the file, and drops each soon after it is outdated. */
  default boolean areFollowed(InodeId inode) {
    return false;
  }

  /** Where the kernel probably has pages. */
  default ExtentSet cached(InodeId inode) {
    return new ExtentSet();
  }

  /** Afterwards, no page is older than the file's times. */
  default boolean tryFollowTimes(InodeId inode) {
    return false;
  }

  /** Afterwards, no page lacks a write that has returned. May compare all pages. */
  default boolean tryUpdate(InodeId inode) {
    return false;
  }

  /** The same for a read, which does not wait for a comparison of all pages. */
  default boolean tryUpdateByLog(InodeId inode) {
    return false;
  }

  /**
   * As {@link #tryUpdate}, for an open that can read and write. Afterwards, all pages have twins.
   * One thread at a time for each file.
   *
   * @param cached of the pages that lack a twin, only these may stay
   */
  default boolean tryUpdateToStore(InodeId inode, ExtentSet cached) {
    return false;
  }
}
