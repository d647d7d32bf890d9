/**
 * Spreads transfers over several connections to a peer. A <i>link</i> is an address of a host, and
 * is paired with the peer's address in the same position. A <i>lane</i> is one connection over a
 * link.
 *
 * <p>Invariant: the operations of a batch take effect in order, on whichever lanes. The failure of
 * a transfer ends all lanes, and a connection counts as fenced only when all its lanes are.
 */
@NullMarked
package io.regionfs.net.verbs.lanes;

import org.jspecify.annotations.NullMarked;
