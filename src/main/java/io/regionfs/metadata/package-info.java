/**
 * Names, attributes, leases and locks. {@code client} calls the metadata service, {@code server}
 * runs it on a Raft log, {@code state} is its state machine, and {@code delegation} applies
 * commands at a node.
 *
 * <p>This package itself is the contract of the service: its interface, its messages and the
 * descriptions of its commands.
 *
 * <p>Invariant: nodes, the leader and the state machine take what a command is about from the same
 * {@link io.regionfs.metadata.CommandDescription}.
 */
@NullMarked
package io.regionfs.metadata;

import org.jspecify.annotations.NullMarked;
