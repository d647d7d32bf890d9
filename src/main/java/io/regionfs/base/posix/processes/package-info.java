/**
 * Starts, watches and inspects processes and their threads.
 *
 * <p>Invariant: a process may end at any moment, so an answer describes it only as it was.
 */
@NullMarked
package io.regionfs.base.posix.processes;

import org.jspecify.annotations.NullMarked;
