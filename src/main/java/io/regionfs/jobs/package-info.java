/**
 * The temporary clusters of {@code up} and {@code run}, with their stage-in and stage-out. It
 * starts an agent on each host, by ssh or srun, and directs all agents step by step (decision 53).
 *
 * <p>Invariant: no shell interprets a host's name or a path, and no command line has the secret.
 * Files are removed only after their stage-out has succeeded on all hosts.
 */
@NullMarked
package io.regionfs.jobs;

import org.jspecify.annotations.NullMarked;
