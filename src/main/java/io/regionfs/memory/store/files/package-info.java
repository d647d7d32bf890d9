/**
 * The directory of lent memory, the tmpfs files in it, and the budget for their pages.
 *
 * <p>Invariant: one process at a time owns a memory directory.
 */
@NullMarked
package io.regionfs.memory.store.files;

import org.jspecify.annotations.NullMarked;
