/**
 * Examines a machine: what RegionFS needs from it, and what to do if something is missing.
 *
 * <p>Invariant: the checks change nothing, and every finding with a problem says how to solve it.
 */
@NullMarked
package io.regionfs.daemon.doctor;

import org.jspecify.annotations.NullMarked;
