/**
 * Answers the kernel's requests by inode number, with calls of {@link io.regionfs.fs.FileSystem}.
 * {@link io.regionfs.fs.fuse.handlers.Dispatcher} passes each request to its handler.
 *
 * <p>Invariant: every request gets exactly one reply, and an unexpected exception is EIO, never
 * success.
 */
@NullMarked
package io.regionfs.fs.fuse.handlers;

import org.jspecify.annotations.NullMarked;
