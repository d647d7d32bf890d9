/**
 * Copies one host's share of a directory into another directory: the plans and the policies of the
 * stage-in and the stage-out. {@link io.regionfs.copy.staging.ParallelCopy} runs them on the walk,
 * the source and the sink of {@code copy.archive}.
 *
 * <p>Invariant: a failure says whether the source or the sink is at fault, and leaves no part of a
 * file behind.
 */
@NullMarked
package io.regionfs.copy.staging;

import org.jspecify.annotations.NullMarked;
