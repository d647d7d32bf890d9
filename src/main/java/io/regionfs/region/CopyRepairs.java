package io.regionfs.region;

/**
 * What a home has still to do for the copies of its regions.
 *
 * @param regions how many have fewer complete copies than they should
 * @param bytes that have to be copied for them, holes included
 */
public record CopyRepairs(int regions, long bytes) {}
