package io.regionfs.metadata;

import io.regionfs.base.model.NodeId;
import io.regionfs.proto.HostLoad;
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

  /**
   * Whether it can take a further backup of a part. A part that has filled its hosts may use the
   * last sixteenth, or no host of their size could ever replace one of them.
   */
  public boolean hasRoomForBackup(long bytes) {
    return hasRoomFor(bytes)
        || (capacityBytes - bytes <= capacityBytes / 16 && bytes <= freeBytes());
  }

  /** Whether it is up and a host that lends memory, even if none of that is free. */
  public boolean isLender() {
    return alive && !readOnly && !program;
  }

  /** A new leader has no figures of a host until that has renewed its lease. They read as 0. */
  public boolean isLoadKnown() {
    return capacityBytes > 0 || drained || !fabric.isEmpty();
  }

  /** Whether it takes new files when it has room, or may do so for all that is known. */
  public boolean mayTakeFiles() {
    return isLender() && !drained && (capacityBytes > 0 || !isLoadKnown());
  }

  /** The same node with the figures that it has told itself. */
  public ClusterNode with(HostLoad load) {
    return new ClusterNode(
        id,
        name,
        rpc,
        data,
        alive,
        load.getCapacityBytes(),
        load.getUsedBytes(),
        regions,
        fabric,
        readOnly,
        program,
        version,
        load.getDrained());
  }

  /** The memory that it lends and no file uses. */
  public long freeBytes() {
    return Math.max(0, capacityBytes - usedBytes);
  }
}
