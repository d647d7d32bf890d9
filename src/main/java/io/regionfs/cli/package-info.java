/**
 * The program: it reads the command line, and hands it to a command in one of the packages below.
 * Those have options, output and exit codes; {@code daemon} puts the serving processes together.
 *
 * <p>Invariant: every failure prints one line that says what to do, and sets an exit code.
 */
@NullMarked
package io.regionfs.cli;

import org.jspecify.annotations.NullMarked;
