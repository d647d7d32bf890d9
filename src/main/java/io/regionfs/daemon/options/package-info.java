/**
 * The options of a node, and the mount options of {@code -o}.
 *
 * <p>Invariant: options are immutable, and are checked when they are built.
 */
@NullMarked
package io.regionfs.daemon.options;

import org.jspecify.annotations.NullMarked;
