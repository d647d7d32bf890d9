/**
 * Messages of the kernel's FUSE protocol: where their fields are ({@code RequestLayout}, {@code
 * ReplyLayout}), requests and replies in memory, and the channel that carries them.
 *
 * <p>Invariant: nothing is read beyond the end of a request. A request that is too short fails with
 * EINVAL.
 */
@NullMarked
package io.regionfs.fs.fuse.protocol;

import org.jspecify.annotations.NullMarked;
