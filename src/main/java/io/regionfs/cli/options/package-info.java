/**
 * The options that several commands share, and the syntax of their values.
 *
 * <p>Invariant: no option takes a secret.
 */
@NullMarked
package io.regionfs.cli.options;

import org.jspecify.annotations.NullMarked;
