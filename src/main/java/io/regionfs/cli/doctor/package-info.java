/**
 * The command {@code doctor}. The package {@code daemon.doctor} has the checks of the machine.
 *
 * <p>Invariant: it changes nothing.
 */
@NullMarked
package io.regionfs.cli.doctor;

import org.jspecify.annotations.NullMarked;
