package io.regionfs.replication;

import io.regionfs.data.Region;
import io.regionfs.model.NodeId;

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
  private volatile boolean counts;
  private volatile boolean filled;
  private volatile long copied;
  private volatile boolean doubted;

  /**
   * @param number tells the copy from others of the same region at the same host
   */
  Backup(NodeId host, long number, Region region) {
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
    Backup other = new Backup(host, now, reached);
    other.counts = counts;
    return other;
  }
}
