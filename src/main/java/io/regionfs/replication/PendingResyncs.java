package io.regionfs.replication;

/**
 * What a home has still to do for the copies of its regions.
 *
 * @param regions how many have fewer complete copies than they should
 * @param bytes that have to be copied for them, holes included
 */
public record PendingResyncs(int regions, long bytes) {}
