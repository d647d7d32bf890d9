/**
 * The agent: the process that {@code up}, {@code down} and {@code run} start on each host, and its
 * protocol ({@link io.regionfs.jobs.agent.AgentCall}).
 *
 * <p>Invariant: an agent whose stdin ends removes what it has made, unless it was told to keep it.
 * It never removes the files of a running cluster without being told to.
 */
@NullMarked
package io.regionfs.jobs.agent;

import org.jspecify.annotations.NullMarked;
