/**
 * Caches of other directories and of buckets, their <i>origins</i>: imports their trees, and reads
 * their files.
 *
 * <p>Invariant: bytes leave this package only if the origin had the inode's identity and version
 * after they were read. Every system call on an origin is made by {@link
 * io.regionfs.caching.origin.OriginDirectory}, with the rights of the cache's user, in a thread
 * that no request depends on.
 */
@NullMarked
package io.regionfs.caching.origin;

import org.jspecify.annotations.NullMarked;
