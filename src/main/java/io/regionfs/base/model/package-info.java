/**
 * Values that all layers use: ids, names, attributes, {@link io.regionfs.base.model.Errno} and
 * {@link io.regionfs.base.model.FsException}.
 *
 * <p>Invariant: nothing here uses another package. Everything is immutable, except {@link
 * io.regionfs.base.model.LockRanges} and {@link io.regionfs.base.model.BoundedMap}.
 */
@NullMarked
package io.regionfs.base.model;

import org.jspecify.annotations.NullMarked;
