/**
 * The bytes of files. {@code store} lends the memory of this host, {@code server} answers the RPCs
 * about it, {@code replication} keeps replicas in sync, and {@code placement} chooses hosts.
 *
 * <p>This package itself has the interfaces to regions, wherever their home is, and the layouts of
 * the memory that hosts share. {@code parts} follows the layout of a file, and {@code remote}
 * reaches other hosts over the connections of {@code homes}.
 *
 * <p>Invariant: a read or write returns normally only if it took effect as a whole at the region's
 * home.
 */
@NullMarked
package io.regionfs.memory;

import org.jspecify.annotations.NullMarked;
