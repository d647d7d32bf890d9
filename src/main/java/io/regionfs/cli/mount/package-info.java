/**
 * The commands that start, restart and end a node.
 *
 * <p>Invariant: an option that a running mount cannot change is refused before its restart.
 */
@NullMarked
package io.regionfs.cli.mount;

import org.jspecify.annotations.NullMarked;
