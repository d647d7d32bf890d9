/**
 * The commands {@code up}, {@code down} and {@code run}. They start an agent on each host, by ssh
 * or srun, and direct all agents step by step (decision 53).
 *
 * <p>Invariant: no shell interprets a host's name or a path, and no command line has the secret.
 * Files are removed only after their stage-out has succeeded on all hosts.
 */
@NullMarked
package io.regionfs.cli.up;

import org.jspecify.annotations.NullMarked;
