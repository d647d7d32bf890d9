/**
 * The commands that measure a directory or the fabric.
 *
 * <p>Invariant: they remove the files that they make, and touch no others.
 */
@NullMarked
package io.regionfs.cli.bench;

import org.jspecify.annotations.NullMarked;
