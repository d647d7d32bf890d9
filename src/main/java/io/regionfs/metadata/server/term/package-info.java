/**
 * What all parts of a leader use: its term's events and timers, proposals, and calls to nodes.
 *
 * <p>Invariant: no event of a term runs after the term has ended.
 */
@NullMarked
package io.regionfs.metadata.server.term;

import org.jspecify.annotations.NullMarked;
