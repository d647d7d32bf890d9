/**
 * Lends the memory of this host: backing files, allocation, registration, exposures.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>Regions get no memory beyond the budget. Only the kernel may exceed it, in a direct region.
 *   <li>A region stays direct (FUSE passthrough) while a program may have its file open or mapped.
 *   <li>Memory is registered only while it is allocated.
 *   <li>A region's size word is changed in one way at a time: by processors and global atomics, or
 *       by the atomics of one device.
 * </ul>
 */
@NullMarked
package io.regionfs.store;

import org.jspecify.annotations.NullMarked;
