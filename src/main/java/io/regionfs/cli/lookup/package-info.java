/**
 * Finds the mount, the file or the host that an argument names.
 *
 * <p>Invariant: a node that has ended is reported with the way to start it again.
 */
@NullMarked
package io.regionfs.cli.lookup;

import org.jspecify.annotations.NullMarked;
