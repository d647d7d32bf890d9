/**
 * Records, a heap and locks in the bytes of a region, for the public classes of {@code
 * io.regionfs}. Those turn an {@code FsException} from here into a {@code RegionException}.
 *
 * <p>Invariant: a structure stays whole if a program ends, or its connection breaks, after any of
 * its {@code OrderedBatch}.
 */
@NullMarked
package io.regionfs.client.structures;

import org.jspecify.annotations.NullMarked;
