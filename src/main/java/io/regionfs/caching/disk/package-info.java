/**
 * Keeps pieces of the files of caches on a host's own disk, where they outlive the cluster. {@link
 * DiskCache} has the threads and deadlines, {@link PieceFiles} the format, {@link DiskRoom} the
 * limits, {@link DiskDirectory} the place, and {@link Medium} what is beneath that. Several
 * processes may use one directory.
 *
 * <p>Invariant: the disk can only cost speed. Bytes leave this package only under the key with
 * which they came, and after their checksum has matched. No caller waits long for the disk.
 */
@NullMarked
package io.regionfs.caching.disk;

import org.jspecify.annotations.NullMarked;
