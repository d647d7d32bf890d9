/**
 * Holds the cached copies of sealed files in this host's spare memory, and decides which of their
 * pieces stay. It makes no call and waits for no host.
 *
 * <p>Invariant: only a present piece is read, here or by a peer. A piece counts against the spare
 * memory from its admission to its eviction, and no piece of a held copy is evicted.
 */
@NullMarked
package io.regionfs.caching.copies;

import org.jspecify.annotations.NullMarked;
