/**
 * Follows the layout of a file: its parts, stripes and backups, and its moves to other hosts. It
 * reaches each part through {@link io.regionfs.memory.Region}, whatever host has it.
 *
 * <p>Invariant: the changes of the size of a file with several parts take turns.
 */
@NullMarked
package io.regionfs.memory.parts;

import org.jspecify.annotations.NullMarked;
