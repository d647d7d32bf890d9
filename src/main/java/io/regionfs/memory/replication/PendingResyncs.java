package io.regionfs.memory.replication;

/**
 * What a primary has still to do for the backups of its regions.
 *
 * @param regions how many have fewer complete backups than they should
 * @param bytes that have to be copied for them, holes included
 */
public record PendingResyncs(int regions, long bytes) {}
