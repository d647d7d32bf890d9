package io.regionfs.verbs.lanes;

import java.net.InetAddress;
import java.util.List;

/**
 * The links of a host, and how it uses them.
 *
 * @param furtherAddresses where it listens besides its first address
 * @param lanesPerLink the most connections over each link that one transfer uses
 * @param leastSliceBytes a lane gets at least so much of an operation; a power of two, from 8
 */
public record LaneOptions(
    List<InetAddress> furtherAddresses, int lanesPerLink, int leastSliceBytes) {
  public static final LaneOptions ONE = new LaneOptions(List.of(), 1);

  /** A connection request can name only so many ended connections to its address. */
  private static final int MOST_LANES = 4;

  public LaneOptions {
    furtherAddresses = List.copyOf(furtherAddresses);
    if (lanesPerLink < 1 || lanesPerLink > MOST_LANES) {
      throw new IllegalArgumentException("--lanes is from 1 to " + MOST_LANES);
    }
  }

  public LaneOptions(List<InetAddress> furtherAddresses, int lanesPerLink) {
    this(furtherAddresses, lanesPerLink, 64 << 10);
  }

  public int links() {
    return 1 + furtherAddresses.size();
  }

  /** On all links together. Lane n uses link n modulo {@link #links}. */
  public int lanes() {
    return links() * lanesPerLink;
  }
}
