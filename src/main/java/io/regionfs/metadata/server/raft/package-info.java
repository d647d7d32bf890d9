/**
 * The replicated log, on the Raft engine SOFAJRaft. Only this package uses the engine, its
 * transport and its storage.
 *
 * <p>Invariant: a command is in the log of every replica or of none. A replica that does not find
 * everything that it acknowledged refuses to start.
 */
@NullMarked
package io.regionfs.metadata.server.raft;

import org.jspecify.annotations.NullMarked;
