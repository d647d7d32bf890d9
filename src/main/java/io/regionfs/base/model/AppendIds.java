package io.regionfs.base.model;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.BitSet;
import java.util.Random;
import java.util.random.RandomGenerator;

/**
 * Gives out the ids of a node's appends. Each append in progress has a <em>lane</em> of its own, so
 * a home has to remember only the last append of each lane, however many others follow before it is
 * repeated. Safe for use by many threads.
 *
 * <pre>
 * | mark: 6 bits | node: 18 | lane: 11 | counter: 29 |
 * </pre>
 *
 * <p>An id with the next counter acknowledges the one before. Older releases also use random ids,
 * of which few have the mark.
 */
public final class AppendIds {
  private static final int COUNTER_BITS = 29;
  private static final int LANE_BITS = 11;
  private static final int LANES = 1 << LANE_BITS;
  private static final int NODE_BITS = 18;
  private static final long MARK = 0b101101;

  @GuardedBy("this")
  private final BitSet lanes = new BitSet();

  /** Begins at random, because a home may know the last id of an earlier process. */
  @GuardedBy("this")
  private long counter;

  @GuardedBy("this")
  private long node;

  private final RandomGenerator random;
  private final int firstLane;

  private AppendIds(RandomGenerator random, int firstLane) {
    this.random = random;
    this.counter = random.nextLong();
    this.firstLane = firstLane;
  }

  /** For the kernel's requests, which the next process of the node may have to repeat. */
  public static AppendIds ofMount() {
    return new AppendIds(new Random(), 0);
  }

  /** For all other appends of a process. */
  public static AppendIds ofProcess(RandomGenerator random) {
    return new AppendIds(random, LANES / 2);
  }

  /** The ids name this node from now on. */
  public synchronized void node(NodeId id) {
    node = low(id.value(), NODE_BITS);
  }

  private static long low(long number, int bits) {
    return number & ((1L << bits) - 1);
  }

  /** {@link #giveBack} must follow. If no lane is free, the id has none. */
  public synchronized long take() {
    int lane = lanes.nextClearBit(firstLane);
    if (lane >= firstLane + LANES / 2) {
      return random.nextLong(1, Long.MAX_VALUE); // never has the mark
    }
    lanes.set(lane);
    long high = ((MARK << NODE_BITS | node) << LANE_BITS) | low(lane, LANE_BITS);
    return high << COUNTER_BITS | low(++counter, COUNTER_BITS);
  }

  public synchronized void giveBack(long id) {
    if (hasLane(id)) {
      lanes.clear((int) low(laneOf(id), LANE_BITS));
    }
  }

  /** An earlier process has used this id, and it may be used again. */
  public synchronized void reserve(long id) {
    lanes.set((int) low(laneOf(id), LANE_BITS));
  }

  public static boolean hasLane(long id) {
    return id >>> (COUNTER_BITS + LANE_BITS + NODE_BITS) == MARK;
  }

  /** A number for the lane that no other node uses. An id without a lane is its own. */
  public static long laneOf(long id) {
    return hasLane(id) ? id >>> COUNTER_BITS : id;
  }
}
