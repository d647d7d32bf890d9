/**
 * The leader chooses and removes files in directories that evict.
 *
 * <p>Invariant: a choice is only a proposal, which the state machine checks again.
 */
@NullMarked
package io.regionfs.metadata.server.eviction;

import org.jspecify.annotations.NullMarked;
