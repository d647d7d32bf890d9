/**
 * The kernel's pages and size of each open file.
 *
 * <p>Invariant: zeros that the kernel has made reach neither a reader nor the file.
 */
@NullMarked
package io.regionfs.fs.fuse.cache.pages;

import org.jspecify.annotations.NullMarked;
