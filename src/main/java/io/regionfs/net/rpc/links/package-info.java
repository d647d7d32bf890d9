/**
 * Calls between hosts that have several addresses. All calls to a peer use one link, and change to
 * another when it fails.
 *
 * <p>Invariant: a request that may have been sent is never sent again here.
 */
@NullMarked
package io.regionfs.net.rpc.links;

import org.jspecify.annotations.NullMarked;
