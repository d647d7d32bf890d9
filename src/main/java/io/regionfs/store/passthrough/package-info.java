/**
 * Regions whose backing files the kernel reads, writes and maps itself (FUSE passthrough).
 *
 * <p>Invariant: a region stays direct as long as a program may have its file open or mapped.
 */
@NullMarked
package io.regionfs.store.passthrough;

import org.jspecify.annotations.NullMarked;
