package io.regionfs.net.verbs.lanes;

import java.net.InetAddress;
import java.util.List;

/**
 * The links of a host, and how it uses them.
 *
 * @param furtherAddresses where it listens besides its first address
 * @param lanesPerLink the most connections to a peer over each link
 * @param isFixed whether the user has chosen that number. Otherwise lanes open and close with the
 *     load, within the {@link LaneBudget} of both hosts
 */
public record LaneOptions(
    List<InetAddress> furtherAddresses, int lanesPerLink, boolean isFixed, Slicing slicing) {
  public static final LaneOptions ONE = new LaneOptions(List.of(), 1);

  private static final int MOST_LANES_PER_LINK = 16;

  /** One thread serves a lane over TCP. So many fill a link of 100 Gbit/s with room to spare. */
  private static final int MOST_SIZED_LANES = 8;

  private static final int PROCESSORS_PER_LANE = 8;

  /**
   * When a batch is divided among lanes.
   *
   * @param leastBytes of a slice; a power of two, from 8
   * @param roundTrips if slices cost a batch a further round trip, its bytes must take as long as
   *     so many on one lane
   */
  public record Slicing(int leastBytes, int roundTrips) {
    public static final Slicing DEFAULT = new Slicing(64 << 10, 4);

    /** Whether so many bytes make two slices. */
    boolean isLarge(long bytes) {
      return bytes >= 2L * leastBytes;
    }

    /** How many links so many bytes can use. */
    int linksFor(long bytes) {
      return (int) Math.max(1, bytes / leastBytes);
    }

    /** How many lanes of one link. They add only processors, which pays for long slices. */
    int lanesFor(long bytes) {
      return Math.max(1, linksFor(bytes) / 32);
    }

    /** What a batch with so many bytes adds to the load of a lane. */
    long loadOf(long bytes) {
      return Math.max(bytes, leastBytes / 8);
    }
  }

  public LaneOptions {
    furtherAddresses = List.copyOf(furtherAddresses);
    if (lanesPerLink < 1 || lanesPerLink > MOST_LANES_PER_LINK) {
      throw new IllegalArgumentException("--lanes is from 1 to " + MOST_LANES_PER_LINK);
    }
  }

  public LaneOptions(List<InetAddress> furtherAddresses, int lanesPerLink) {
    this(furtherAddresses, lanesPerLink, false, Slicing.DEFAULT);
  }

  /** As {@code --lanes} says. */
  public LaneOptions fixedAt(int chosen) {
    return new LaneOptions(furtherAddresses, chosen, true, slicing);
  }

  /** With as many lanes over TCP as a host can serve, unless the user has chosen their number. */
  public LaneOptions sizedFor(int processors) {
    int lanes = Math.min(MOST_SIZED_LANES, processors / PROCESSORS_PER_LANE);
    int perLink = Math.max(1, (lanes + links() - 1) / links());
    return isFixed ? this : new LaneOptions(furtherAddresses, perLink, false, slicing);
  }

  public int links() {
    return 1 + furtherAddresses.size();
  }

  /** On all links together. Lane n uses link n modulo {@link #links}. */
  public int lanes() {
    return links() * lanesPerLink;
  }
}
