/**
 * The names that the kernel caches, and how they are taken back.
 *
 * <p>Invariant: no path walk passes a directory while the kernel has an outdated name in it.
 */
@NullMarked
package io.regionfs.fs.fuse.cache.names;

import org.jspecify.annotations.NullMarked;
