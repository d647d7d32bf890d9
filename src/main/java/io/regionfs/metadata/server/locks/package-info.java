/**
 * The leader grants file locks, in memory.
 *
 * <p>Invariant: it grants no lock of a file before all marked nodes have claimed theirs.
 */
@NullMarked
package io.regionfs.metadata.server.locks;

import org.jspecify.annotations.NullMarked;
