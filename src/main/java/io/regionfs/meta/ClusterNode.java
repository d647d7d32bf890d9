package io.regionfs.meta;

import io.regionfs.model.NodeId;
import java.net.InetSocketAddress;

/**
 * A node as the metadata service knows it.
 *
 * @param rpc the address for calls
 * @param data the address for one-sided access to its memory
 * @param alive whether its lease is valid
 * @param readOnly whether it may not change anything, and lends no memory
 * @param program whether it is a program without a mount, which lends no memory
 * @param version of its program; empty if it is older than this field
 * @param knowsLayouts false for a node of a release without {@link io.regionfs.model.Layout}
 * @param drained whether it takes no new files
 */
public record ClusterNode(
    NodeId id,
    String name,
    InetSocketAddress rpc,
    InetSocketAddress data,
    boolean alive,
    long capacityBytes,
    long usedBytes,
    long regions,
    String fabric,
    boolean readOnly,
    boolean program,
    String version,
    boolean knowsLayouts,
    boolean drained) {

  /**
   * Whether a file can have its home there, or a copy, and use this many bytes more than now. The
   * last sixteenth of the memory is for the files that are there already.
   */
  public boolean hasRoomFor(long bytes) {
    return isLender()
        && capacityBytes > 0
        && capacityBytes - usedBytes - bytes > capacityBytes / 16;
  }

  /** Whether so many bytes fit, although they would reach the last sixteenth of the empty host. */
  public boolean isJustLargeEnoughFor(long bytes) {
    return capacityBytes - bytes <= capacityBytes / 16 && bytes <= freeBytes();
  }

  /** Whether it is up and a host that lends memory, even if none of that is free. */
  public boolean isLender() {
    return alive && !readOnly && !program;
  }

  /** The memory that it lends and no file uses. */
  public long freeBytes() {
    return Math.max(0, capacityBytes - usedBytes);
  }
}
