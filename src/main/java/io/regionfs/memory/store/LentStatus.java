package io.regionfs.memory.store;

/**
 * What a host lends at one moment.
 *
 * @param generation a random number, which changes with each start
 * @param regions number of regions whose home is this host
 * @param allocatedBytes memory that the regions hold
 * @param budgetBytes most memory that the regions may hold
 * @param exposures number of exposures
 * @param pinnedBytes memory that is registered for the exposures
 * @param mappings number of mapped chunks
 */
public record LentStatus(
    long generation,
    int regions,
    long allocatedBytes,
    long budgetBytes,
    int exposures,
    long pinnedBytes,
    int mappings) {}
