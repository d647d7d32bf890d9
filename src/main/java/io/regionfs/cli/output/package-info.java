/**
 * What all commands print with: tables, JSON, progress and exit codes.
 *
 * <p>Invariant: no name of a user's reaches a terminal as a control sequence.
 */
@NullMarked
package io.regionfs.cli.output;

import org.jspecify.annotations.NullMarked;
