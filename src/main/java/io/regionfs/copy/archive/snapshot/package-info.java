/**
 * Takes the state of a directory tree at one moment, while programs go on changing it. {@code
 * persist} writes its generations from such snapshots.
 *
 * <p>Invariant: a file that has changed since the snapshot is reported, and never read as if it had
 * not.
 */
@NullMarked
package io.regionfs.copy.archive.snapshot;

import org.jspecify.annotations.NullMarked;
