/**
 * The contract of the metadata service: its interface, its messages and the descriptions of its
 * commands. {@code client} implements the interface.
 *
 * <p>Invariant: nodes, the leader and the state machine take what a command is about from the same
 * {@link io.regionfs.metadata.CommandDescription}.
 */
@NullMarked
package io.regionfs.metadata;

import org.jspecify.annotations.NullMarked;
