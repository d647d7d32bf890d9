/**
 * The words of a home that other hosts read and change one-sided: the slots of regions, and the
 * card tables.
 *
 * <p>Invariant: a region's size word is changed in one way at a time: by processors and global
 * atomics, or by the atomics of one device.
 */
@NullMarked
package io.regionfs.memory.store.slots;

import org.jspecify.annotations.NullMarked;
