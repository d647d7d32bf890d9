/**
 * The commands for caches, sealed files and their cached copies.
 *
 * <p>Invariant: a symbolic link shows nothing that the user may not read.
 */
@NullMarked
package io.regionfs.cli.cache;

import org.jspecify.annotations.NullMarked;
