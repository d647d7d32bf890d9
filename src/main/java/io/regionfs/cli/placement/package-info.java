/**
 * The commands that move files between hosts.
 *
 * <p>Invariant: a file that could not be moved is reported.
 */
@NullMarked
package io.regionfs.cli.placement;

import org.jspecify.annotations.NullMarked;
