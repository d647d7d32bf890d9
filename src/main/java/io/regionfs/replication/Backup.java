package io.regionfs.replication;

import io.regionfs.data.Region;
import io.regionfs.model.FsException;
import io.regionfs.model.NodeId;
import org.jspecify.annotations.Nullable;

/**
 * A copy of a region at another host, as the region's home knows it. Changes while the home holds
 * the order of changes.
 *
 * <p>A copy <em>counts</em> if the metadata service knows that it has everything. Only then may it
 * replace the home.
 */
public final class Backup {
  private final NodeId host;
  private final long number;
  private final Region region;
  private final long stripeBytes;
  private volatile boolean counts;
  private volatile boolean filled;
  private volatile long copied;
  private volatile boolean doubted;

  /** The size when copying began. Later changes have reached the backup by themselves. */
  private long goal;

  /** How far the backup has got memory ahead of the copied bytes. */
  private long allocatedTo;

  private volatile @Nullable FsException failure;

  /**
   * @param number tells the copy from others of the same region at the same host
   * @param stripeBytes as in the layout. No memory is asked for ahead in the stripes of other parts
   */
  Backup(NodeId host, long number, Region region, long stripeBytes) {
    this.stripeBytes = stripeBytes;
    region.writesInPiecesOf(stripeBytes);
    this.host = host;
    this.number = number;
    this.region = region;
  }

  public NodeId host() {
    return host;
  }

  public long number() {
    return number;
  }

  Region region() {
    return region;
  }

  boolean counts() {
    return counts;
  }

  /**
   * Whether nothing has to be copied to it but new changes. If the copy counts all the same, it may
   * only differ where a host was writing when it failed.
   */
  public boolean isFilled() {
    return filled && !doubted;
  }

  /**
   * Its host has ended, or says that it has lost the copy. The copy is not filled until the home
   * has reached it again. Needs no order of changes.
   */
  void doubt() {
    doubted = true;
  }

  boolean isDoubted() {
    return doubted;
  }

  /** How far copying has come, in bytes. */
  public long copied() {
    return copied;
  }

  public void copied(long bytes) {
    copied = bytes;
  }

  long goal() {
    return goal;
  }

  void beginCopying(long size) {
    goal = size;
    allocatedTo = 0;
  }

  long allocatedTo() {
    return allocatedTo;
  }

  void allocatedTo(long offset) {
    allocatedTo = offset;
  }

  /** Why the backup was given up; null if no change of it has failed. */
  @Nullable FsException failure() {
    return failure;
  }

  void failed(FsException why) {
    failure = why;
  }

  /** The copy has everything. */
  void complete(long bytes) {
    copied = bytes;
    filled = true;
    doubted = false;
    counts = true;
  }

  /** The copy counted for a former home. It may differ where that was writing when it ended. */
  void inherit() {
    counts = true;
  }

  /** All bytes have to be copied again. */
  void refill() {
    copied = 0;
    filled = false;
  }

  /** The same copy, with the number that it has now. */
  Backup as(long now, Region reached) {
    Backup other = new Backup(host, now, reached, stripeBytes);
    other.counts = counts;
    return other;
  }
}
