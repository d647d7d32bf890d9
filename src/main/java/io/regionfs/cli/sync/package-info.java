/**
 * The commands with which the tasks of a job count, wait and meet.
 *
 * <p>Invariant: they use only the ioctl of src/main/c/regionfs.h, on the first word of a file. So
 * they work together with programs in C and Python.
 */
@NullMarked
package io.regionfs.cli.sync;

import org.jspecify.annotations.NullMarked;
