/**
 * The inodes that this node has open: their opens at the metadata service, their regions, sizes and
 * times.
 *
 * <p>Invariant: the metadata service counts an inode as open by this node from before the first
 * local open returns until after the last local close. {@link io.regionfs.fs.inodes.OpenInode}
 * ensures that.
 *
 * <p>Each open inode has a lock:
 *
 * <ul>
 *   <li>It is held during the calls that open, close and attach that inode, and during no others.
 *   <li>A thread that closes many inodes in one call holds the locks of all of them. It takes them
 *       with tryLock, so it never waits for one while it holds another.
 *   <li>Reads and writes take no lock once the inode's region is attached.
 * </ul>
 */
@NullMarked
package io.regionfs.fs.inodes;

import org.jspecify.annotations.NullMarked;
