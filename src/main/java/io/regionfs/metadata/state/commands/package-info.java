/**
 * What each command does to the records.
 *
 * <p>Invariant: nothing here reads a clock, draws a random number, or waits.
 */
@NullMarked
package io.regionfs.metadata.state.commands;

import org.jspecify.annotations.NullMarked;
