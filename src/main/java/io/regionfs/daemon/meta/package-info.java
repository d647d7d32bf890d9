/**
 * Builds one replica of the metadata service, for a process of its own or inside a node, and founds
 * or joins its cluster.
 *
 * <p>Invariant: a replica's identity is on the disk before the replica takes part in a cluster.
 */
@NullMarked
package io.regionfs.daemon.meta;

import org.jspecify.annotations.NullMarked;
