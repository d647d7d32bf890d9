package io.regionfs.restart;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.model.NodeId;
import java.util.BitSet;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Gives out the ids of a node's appends. Each append in progress has a <em>lane</em> of its own, so
 * a home has to remember only the last append of each lane, however many others follow before it is
 * repeated. Safe for use by many threads.
 *
 * <pre>
 * | mark: 6 bits | node: 18 | lane: 11 | counter: 29 |
 * </pre>
 *
 * <p>Older nodes and programs without a mount use random ids, of which few have the mark.
 */
final class AppendIds {
  private static final int COUNTER_BITS = 29;
  private static final int LANE_BITS = 11;
  private static final int NODE_BITS = 18;
  private static final long MARK = 0b101101;

  @GuardedBy("this")
  private final BitSet lanes = new BitSet();

  /** Begins at random, because a home may know the last id of an earlier process. */
  @GuardedBy("this")
  private long counter = ThreadLocalRandom.current().nextLong();

  @GuardedBy("this")
  private long node;

  synchronized void node(NodeId id) {
    node = low(id.value(), NODE_BITS);
  }

  private static long low(long number, int bits) {
    return number & ((1L << bits) - 1);
  }

  /** {@link #giveBack} must follow. A mount has fewer threads than there are lanes. */
  synchronized long take() {
    int lane = lanes.nextClearBit(0);
    lanes.set(lane);
    long high = ((MARK << NODE_BITS | node) << LANE_BITS) | low(lane, LANE_BITS);
    return high << COUNTER_BITS | low(++counter, COUNTER_BITS);
  }

  synchronized void giveBack(long id) {
    lanes.clear((int) low(laneOf(id), LANE_BITS));
  }

  /** An earlier process has used this id, and it may be used again. */
  synchronized void reserve(long id) {
    lanes.set((int) low(laneOf(id), LANE_BITS));
  }

  static boolean hasLane(long id) {
    return id >>> (COUNTER_BITS + LANE_BITS + NODE_BITS) == MARK;
  }

  /** A number for the lane that no other node uses. */
  static long laneOf(long id) {
    return id >>> COUNTER_BITS;
  }
}
