/**
 * The commands {@code status}, {@code top} and {@code host}.
 *
 * <p>Invariant: text and JSON are made from the same answer of a node.
 */
@NullMarked
package io.regionfs.cli.status;

import org.jspecify.annotations.NullMarked;
