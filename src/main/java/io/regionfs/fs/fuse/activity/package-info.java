/**
 * What the requests of a mount amount to: how many there are of each kind and how long they take.
 *
 * <p>Invariant: counting takes no lock and its memory is bounded, however many files are used.
 */
@NullMarked
package io.regionfs.fs.fuse.activity;

import org.jspecify.annotations.NullMarked;
