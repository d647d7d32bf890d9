/**
 * Writes generations of a directory to a target, which is a directory or a bucket, and loads them.
 * It uses only system calls on the directory, and nothing of a node.
 *
 * <p>Invariant: all files of the newest manifest are in the target, whatever is killed when. No key
 * is written twice, a manifest comes after its files, and it goes before them.
 */
@NullMarked
package io.regionfs.copy.persist;

import org.jspecify.annotations.NullMarked;
