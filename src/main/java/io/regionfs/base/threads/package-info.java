/**
 * Threads, time and event loops of this process. Every package may use them.
 *
 * <p>Invariant: no thread keeps the process alive, and each has a name that says what it does.
 */
@NullMarked
package io.regionfs.base.threads;

import org.jspecify.annotations.NullMarked;
