/**
 * Extended attributes, and the placement of new files that those of a directory ask for.
 *
 * <p>Invariant: the only failure that leaves this package is {@link
 * io.regionfs.base.model.FsException}.
 */
@NullMarked
package io.regionfs.fs.xattrs;

import org.jspecify.annotations.NullMarked;
