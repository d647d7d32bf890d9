/**
 * This program as a process: its log, its heap, and how it serves in the background.
 *
 * <p>Invariant: a background process that cannot start tells the command why.
 */
@NullMarked
package io.regionfs.cli.process;

import org.jspecify.annotations.NullMarked;
