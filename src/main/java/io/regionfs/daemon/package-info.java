/**
 * The serving processes, and their operation: {@code admin} has the control socket, {@code monitor}
 * the metrics, and {@code doctor} the checks of a machine.
 *
 * <p>This package itself puts a node, or a replica of the metadata service, together from the parts
 * in the lower layers.
 *
 * <p>Invariant: everything that is opened here is closed here, in reverse order.
 */
@NullMarked
package io.regionfs.daemon;

import org.jspecify.annotations.NullMarked;
