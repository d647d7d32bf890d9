/**
 * What the state machine keeps: inodes, names, nodes, quotas and delegations.
 *
 * <p>Invariant: only the state machine changes them. {@code ArchitectureTest} lists what other
 * packages may read.
 */
@NullMarked
package io.regionfs.metadata.state.records;

import org.jspecify.annotations.NullMarked;
