/**
 * Connects to the homes of regions, calls them, and repeats an attempt that has failed.
 *
 * <p>Invariant: a new connection to a home fences the attempts that were made over the last one.
 */
@NullMarked
package io.regionfs.memory.homes;

import org.jspecify.annotations.NullMarked;
