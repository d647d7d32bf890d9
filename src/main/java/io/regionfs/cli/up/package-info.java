/**
 * The commands {@code up}, {@code down} and {@code run}. The package {@code jobs} directs the
 * hosts.
 *
 * <p>Invariant: a wrong command line is refused before any host is asked.
 */
@NullMarked
package io.regionfs.cli.up;

import org.jspecify.annotations.NullMarked;
