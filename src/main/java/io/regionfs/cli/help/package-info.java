/**
 * Help, manual pages and shell completions.
 *
 * <p>Invariant: all are made from the commands' own declarations.
 */
@NullMarked
package io.regionfs.cli.help;

import org.jspecify.annotations.NullMarked;
