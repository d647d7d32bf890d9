/**
 * Lends the memory of this host as regions. They are made of the {@code files}, {@code keys} and
 * {@code slots} of the packages below.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>Regions get no memory beyond the budget. Only the kernel may exceed it, in a direct region.
 *   <li>A region stays direct (FUSE passthrough) while a program may have its file open or mapped.
 *   <li>Memory is registered only while it is allocated.
 * </ul>
 */
@NullMarked
package io.regionfs.memory.store;

import org.jspecify.annotations.NullMarked;
