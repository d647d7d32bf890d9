/**
 * What the kernel caches of this filesystem. {@code KernelCaches} joins the packages below.
 *
 * <p>Invariant: the kernel caches an answer no longer than this node's lease allows.
 */
@NullMarked
package io.regionfs.fs.fuse.cache;

import org.jspecify.annotations.NullMarked;
