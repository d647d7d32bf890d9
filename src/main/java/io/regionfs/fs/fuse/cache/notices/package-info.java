/**
 * The messages with which the node changes what the kernel caches.
 *
 * <p>Invariant: a message has taken effect when its method returns.
 */
@NullMarked
package io.regionfs.fs.fuse.cache.notices;

import org.jspecify.annotations.NullMarked;
