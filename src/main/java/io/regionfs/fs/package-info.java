/**
 * POSIX semantics over metadata and memory: names, open files and directories, locks and mappings.
 * {@code inodes} has what the opens of one file share, {@code xattrs} the extended attributes, and
 * {@code pages} the kernel's pages. {@code fuse} serves the filesystem to the kernel.
 *
 * <p>Invariant: the only failure that leaves a {@link io.regionfs.fs.FileSystem} is {@link
 * io.regionfs.base.model.FsException}.
 */
@NullMarked
package io.regionfs.fs;

import org.jspecify.annotations.NullMarked;
