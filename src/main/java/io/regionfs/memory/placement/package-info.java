/**
 * Chooses the hosts of parts and replicas.
 *
 * <p>Invariant: a choice depends only on a list of nodes, a layout and given random numbers. It
 * makes no call, and never names a host that is away, read-only or without lent memory.
 */
@NullMarked
package io.regionfs.memory.placement;

import org.jspecify.annotations.NullMarked;
