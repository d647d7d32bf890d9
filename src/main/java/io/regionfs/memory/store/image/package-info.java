/**
 * The file on a disk that keeps lent memory while its node is stopped.
 *
 * <p>Invariant: an image is restored as it was written, or not at all.
 */
@NullMarked
package io.regionfs.memory.store.image;

import org.jspecify.annotations.NullMarked;
