/**
 * The leader chooses what nodes may change by themselves, and recalls it.
 *
 * <p>Invariant: a call that needs a delegated inode waits for its holder's journal, or fails.
 */
@NullMarked
package io.regionfs.metadata.server.delegations;

import org.jspecify.annotations.NullMarked;
