/**
 * The state machine that keeps the metadata, with its snapshots and queries. It applies {@code
 * commands} to {@code records}.
 *
 * <p>Invariant: every replica that applies the same commands in the same order has the same state
 * and gives the same replies. Nothing here reads a clock, draws a random number, or waits.
 */
@NullMarked
package io.regionfs.metadata.state;

import org.jspecify.annotations.NullMarked;
