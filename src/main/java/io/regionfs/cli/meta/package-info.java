/**
 * The command {@code meta}, which runs and administers metadata replicas.
 *
 * <p>Invariant: only the leader changes the set of replicas.
 */
@NullMarked
package io.regionfs.cli.meta;

import org.jspecify.annotations.NullMarked;
