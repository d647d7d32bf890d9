/**
 * Spreads large transfers over several connections to a peer. A <i>link</i> is an address of a
 * host, and is paired with the peer's address in the same position. A <i>lane</i> is one connection
 * over a link.
 *
 * <p>Invariant: an operation begins only when all lanes have completed the operation before it, and
 * the failure of a transfer ends all lanes.
 */
@NullMarked
package io.regionfs.verbs.lanes;

import org.jspecify.annotations.NullMarked;
