/**
 * Copies files from one directory to another: a {@link io.regionfs.copy.archive.copy.SourceFile}
 * goes to a {@link io.regionfs.copy.archive.DirectorySink}. Stage-in and stage-out are policies on
 * it.
 *
 * <p>Invariant: a failure says whether the source or the sink is at fault, and leaves no part of a
 * file behind.
 */
@NullMarked
package io.regionfs.copy.archive.copy;

import org.jspecify.annotations.NullMarked;
