/**
 * Keeps each part of a file at several hosts, and moves parts between hosts.
 *
 * <p>At the primary, {@link io.regionfs.memory.replication.PrimaryReplica} orders the changes of a
 * part, and {@code Resync} fills its backups. At a backup, {@code Failover} replaces the primary.
 * {@code Migration} combines both to a move. {@link io.regionfs.memory.replication.Replicator} runs
 * the repairs of a host. All change layouts through {@code LayoutSteps}, and a region's {@link
 * io.regionfs.memory.store.ReplicaRole} follows the layout.
 *
 * <p>Invariants:
 *
 * <ul>
 *   <li>A backup that the layout lists as in sync has every acknowledged change.
 *   <li>At most one host serves a part. A host that cannot know whether it is the primary refuses
 *       everything, until it has raised the layout's version and read its role.
 * </ul>
 */
@NullMarked
package io.regionfs.memory.replication;

import org.jspecify.annotations.NullMarked;
