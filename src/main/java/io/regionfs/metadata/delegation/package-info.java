/**
 * The directories that this node has for itself. It carries out commands in them at once, and tells
 * the metadata service later.
 *
 * <p>Invariant: a command that has returned is in the journal, which outlives the process, or the
 * service has committed it.
 */
@NullMarked
package io.regionfs.metadata.delegation;

import org.jspecify.annotations.NullMarked;
