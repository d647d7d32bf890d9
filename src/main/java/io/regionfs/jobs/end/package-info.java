/**
 * The end of a job, as a state machine with two halves: {@link io.regionfs.jobs.end.RunEnd} in the
 * process of {@code run}, and {@link io.regionfs.jobs.end.ShareEnd} in each agent. They are given
 * events and the time, and return what is to be done. No class here has a thread, a clock or a
 * process.
 *
 * <p>Invariant: the command ends before the last pass, and the last pass before the mounts. If
 * Slurm ends the job, the halves cannot rely on their connection, and keep this order by the times
 * of {@link io.regionfs.jobs.end.KillWait}.
 */
@NullMarked
package io.regionfs.jobs.end;

import org.jspecify.annotations.NullMarked;
