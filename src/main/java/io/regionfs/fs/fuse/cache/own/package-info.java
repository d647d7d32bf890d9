/**
 * System calls on the node's own mount, for what no FUSE message can do.
 *
 * <p>Invariant: no such call keeps the mount's next process from starting.
 */
@NullMarked
package io.regionfs.fs.fuse.cache.own;

import org.jspecify.annotations.NullMarked;
