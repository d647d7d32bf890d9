/**
 * The metadata service: a deterministic state machine (the namespace) behind a replicated log.
 *
 * <p>Invariant: every replica that applies the same commands in the same order has the same tree
 * and gives the same replies.
 */
@NullMarked
package io.regionfs.metadata.server;

import org.jspecify.annotations.NullMarked;
