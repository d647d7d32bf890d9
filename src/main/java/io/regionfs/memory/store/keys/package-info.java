/**
 * Maps the files of regions in chunks, and registers ranges of these for one-sided access by other
 * hosts.
 *
 * <p>Invariant: a chunk stays mapped while it is in use or has a key.
 */
@NullMarked
package io.regionfs.memory.store.keys;

import org.jspecify.annotations.NullMarked;
