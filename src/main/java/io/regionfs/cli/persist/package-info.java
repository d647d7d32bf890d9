/**
 * The commands for archives and generations, and what {@code run} shares with them.
 *
 * <p>Invariant: the user hears of every pass that fails or is late, with the age of the last
 * generation.
 */
@NullMarked
package io.regionfs.cli.persist;

import org.jspecify.annotations.NullMarked;
