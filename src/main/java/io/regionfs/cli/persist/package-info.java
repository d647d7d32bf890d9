/**
 * The command {@code persist}, and what {@code load} and {@code run} share with it.
 *
 * <p>Invariant: the user hears of every pass that fails or is late, with the age of the last
 * generation.
 */
@NullMarked
package io.regionfs.cli.persist;

import org.jspecify.annotations.NullMarked;
