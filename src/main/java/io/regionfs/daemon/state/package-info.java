/**
 * What a process keeps on its host: the state directory with its identity and lock, the directory
 * of lent memory, memory images, and the list of running mounts.
 *
 * <p>Invariant: only files that RegionFS has made are deleted, and only in directories that are
 * proven to be its own.
 */
@NullMarked
package io.regionfs.daemon.state;

import org.jspecify.annotations.NullMarked;
