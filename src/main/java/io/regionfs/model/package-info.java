/**
 * Values that all layers use: ids, names, attributes, {@link io.regionfs.model.Errno} and {@link
 * io.regionfs.model.FsException}.
 *
 * <p>Invariant: nothing here uses another package. Everything is immutable, except {@link
 * io.regionfs.model.LockRanges} and {@link io.regionfs.model.BoundedMap}.
 */
@NullMarked
package io.regionfs.model;

import org.jspecify.annotations.NullMarked;
