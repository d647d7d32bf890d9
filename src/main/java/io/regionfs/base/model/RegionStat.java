package io.regionfs.base.model;

import java.time.Instant;

/**
 * The size, memory and times of a region, as its home knows them.
 *
 * @param size bytes, holes included
 * @param allocatedBytes memory held, holes excluded
 * @param mtime when the bytes last changed
 * @param ctime when bytes or times last changed
 */
public record RegionStat(long size, long allocatedBytes, Instant mtime, Instant ctime) {
  /** For the first part of a file: its size, the memory of both parts, and the later times. */
  public RegionStat withOtherPart(RegionStat other) {
    return new RegionStat(
        size,
        allocatedBytes + other.allocatedBytes,
        other.mtime.isAfter(mtime) ? other.mtime : mtime,
        other.ctime.isAfter(ctime) ? other.ctime : ctime);
  }
}
