/**
 * Keeps the bytes of a region at several hosts, and moves them between hosts.
 *
 * <p>Invariant: a backup that the metadata service lists as in sync has every acknowledged write.
 */
@NullMarked
package io.regionfs.replication;

import org.jspecify.annotations.NullMarked;
