/**
 * Reads the mount table, and makes, replaces and removes mounts.
 *
 * <p>Invariant: reading the table touches no filesystem, so a dead mount cannot block it.
 */
@NullMarked
package io.regionfs.base.posix.mounts;

import org.jspecify.annotations.NullMarked;
