package io.regionfs.store;

import io.regionfs.verbs.Atomics;

/**
 * What the regions of a host share.
 *
 * @param atomics what the atomics of the host's device agree with
 * @param loopback changes words with the device, for {@link Atomics#DEVICE}
 * @param allowances how much memory regions may use because of quotas
 * @param leftMappings regions whose files the kernel has closed while programs still use them
 */
public record RegionContext(
    BackingFiles files,
    Budget budget,
    MappedChunks pieces,
    Exposures exposures,
    Allowances allowances,
    Atomics atomics,
    LoopbackAtomics loopback,
    LingeringMappings leftMappings) {
  public RegionContext withAllowances(Allowances other) {
    return new RegionContext(
        files, budget, pieces, exposures, other, atomics, loopback, leftMappings);
  }
}
