package io.regionfs.net.verbs.lanes;

import io.regionfs.net.verbs.lanes.LaneOptions.Slicing;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLongArray;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the lanes for a batch: those of the links with the least load from all peers, and there
 * the lanes with the least load. Equals take turns. Batches that come one at a time keep to one
 * lane of each link, whose congestion window is then wide. Guarded by the monitor of its {@link
 * LaneSet}.
 */
final class LaneChoice {
  private static final Comparator<Lane> BY_NUMBER = Comparator.comparingInt(lane -> lane.number);

  /**
   * After so many batches in a row have found all lanes idle, they count as coming one at a time.
   */
  private static final int LONE_BATCHES = 16;

  private final @Nullable Lane[] lanes;
  private final int links;
  private final Slicing slicing;
  private final AtomicLongArray linkLoads;

  /** Where the next search begins. */
  private int turn;

  private long load;
  private int loneBatches;

  /**
   * @param lanes the places of the set; the first one always has a lane
   * @param links the first so many places are on different links
   */
  LaneChoice(@Nullable Lane[] lanes, int links, LanedFabric fabric) {
    this.links = links;
    this.lanes = lanes;
    this.slicing = fabric.options().slicing();
    this.linkLoads = fabric.linkLoads();
  }

  /**
   * Adds open lanes to an empty list, in the order of their numbers.
   *
   * @param bytes of the whole batch
   * @param sliceable the most bytes of it that may be divided among lanes
   */
  void choose(long bytes, long sliceable, List<Lane> chosen) {
    loneBatches = load > 0 ? 0 : Math.min(LONE_BATCHES, loneBatches + 1);
    int most = slicing.linksFor(sliceable);
    long mostLinkLoad = Long.MAX_VALUE;
    while (chosen.size() < most) {
      boolean sharesLinks = chosen.size() < slicing.lanesFor(sliceable);
      Lane lane = best(bytes, chosen, sharesLinks, mostLinkLoad);
      if (lane == null) {
        break;
      }
      if (chosen.isEmpty()) { // a slice on a link that is a whole batch behind would only delay it
        mostLinkLoad = linkLoads.get(lane.link) + bytes;
      }
      chosen.add(lane);
    }
    chosen.sort(BY_NUMBER);
  }

  private @Nullable Lane best(
      long bytes, List<Lane> chosen, boolean sharesLinks, long mostLinkLoad) {
    Lane best = null;
    int start = turn;
    int places = loneBatches == LONE_BATCHES && chosen.size() < links ? links : lanes.length;
    for (int i = 0; i < places; i++) {
      int place = (start + i) % places;
      Lane lane = lanes[place];
      if (lane == null || !lane.connection.isOpen() || chosen.contains(lane)) {
        continue;
      }
      boolean suits =
          (bytes >= slicing.leastBytes() || place == 0 || !lane.needsAliases())
              && (sharesLinks || countOn(lane.link, chosen) == 0)
              && linkLoads.get(lane.link) <= mostLinkLoad;
      if (suits && (best == null || isBetter(lane, best, chosen))) {
        best = lane;
        turn = place + 1;
      }
    }
    return best;
  }

  private boolean isBetter(Lane lane, Lane other, List<Lane> chosen) {
    if (lane.link == other.link) {
      return lane.load < other.load;
    }
    int more = countOn(lane.link, chosen) - countOn(other.link, chosen);
    return more != 0 ? more < 0 : linkLoads.get(lane.link) < linkLoads.get(other.link);
  }

  private static int countOn(int link, List<Lane> chosen) {
    int count = 0;
    for (int i = 0; i < chosen.size(); i++) {
      count += chosen.get(i).link == link ? 1 : 0;
    }
    return count;
  }

  /** Changes the load of each lane, and of its link. */
  void addLoad(List<Lane> chosen, long more) {
    for (int i = 0; i < chosen.size(); i++) {
      Lane lane = chosen.get(i);
      lane.load += more;
      load += more;
      linkLoads.addAndGet(lane.link, more);
    }
  }
}
