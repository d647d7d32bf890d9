/**
 * The choices that a mount makes for its file system.
 *
 * <p>Invariant: all are immutable values.
 */
@NullMarked
package io.regionfs.fs.options;

import org.jspecify.annotations.NullMarked;
