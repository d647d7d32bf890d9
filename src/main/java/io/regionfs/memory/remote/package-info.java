/**
 * Reads and writes the regions of other hosts, one-sided where that is possible.
 *
 * <p>Invariant: a read or write returns normally only if it took effect as a whole at the region's
 * home.
 */
@NullMarked
package io.regionfs.memory.remote;

import org.jspecify.annotations.NullMarked;
