package io.regionfs.net.verbs.lanes;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.threads.Environment;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import io.regionfs.net.verbs.lanes.LaneOptions.Slicing;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The lanes to one peer. The first one is there from the beginning. The others are opened in the
 * background when transfers could use them, so no transfer waits for a dead link. The peer says
 * which links work, because a failure ends the whole set. Unless the user has fixed their number,
 * they are closed when the load has not needed them for a while. Thread-safe.
 */
public final class LaneSet {
  private static final Duration OPENING = Duration.ofSeconds(2);
  private static final Duration BETWEEN_ATTEMPTS = Duration.ofSeconds(2);

  /** So long the highest demand is remembered, and a refusal. */
  static final Duration PERIOD = Duration.ofSeconds(30);

  final Environment environment;
  final LanedFabric fabric;
  final Lane first;
  final LaneTimes times = new LaneTimes();
  private final LanePeer peer;
  private final LaneOptions options;

  /** The links that both hosts have. Place p has a lane over the one at p modulo their number. */
  private final int[] links;

  /** By place. */
  @GuardedBy("this")
  private final @Nullable Lane[] lanes;

  @GuardedBy("this")
  private final LaneChoice choice;

  /** By link: no lane is opened there before this {@link Environment#nanos}. */
  @GuardedBy("this")
  private final long[] retryAt;

  /** The first so many places should have lanes. */
  @GuardedBy("this")
  private int wantedPlaces = 1;

  /** So many lanes should be open, in whichever places. */
  @GuardedBy("this")
  private int wantedLanes = 1;

  @GuardedBy("this")
  private boolean opening;

  @GuardedBy("this")
  private Environment.@Nullable Timer review;

  @GuardedBy("this")
  private boolean closed;

  /** Transfers that fail together count once. */
  @GuardedBy("this")
  private boolean hasFailed;

  /**
   * The connection whose ticket the calls carry.
   *
   * @param needsAliases as {@link LanePeer.Admission#WITH_ALIASES}
   */
  public record First(Connection connection, int link, boolean needsAliases) {}

  public LaneSet(Environment environment, LanedFabric fabric, LanePeer peer, First given) {
    this.environment = environment;
    this.fabric = fabric;
    this.peer = peer;
    options = fabric.options();
    first = new Lane(fabric, peer, given.link, given.connection, given.needsAliases);
    links = linksFrom(given, Math.min(options.links(), peer.addresses().size()));
    lanes = new Lane[links.length * options.lanesPerLink()];
    lanes[0] = first;
    choice = new LaneChoice(lanes, links.length, fabric);
    retryAt = new long[options.links()];
    Arrays.fill(retryAt, environment.nanos());
  }

  /** The second link is a random one, because a peer among many may get no third lane. */
  private static int[] linksFrom(First first, int count) {
    int offset = Math.floorMod(first.connection.ticket() >> 1, Math.max(1, count - 1));
    return IntStream.range(0, count)
        .map(i -> i == 0 ? first.link : (first.link + 1 + (offset + i - 1) % (count - 1)) % count)
        .toArray();
  }

  /**
   * Gives a batch at least one lane, and begins to open those that are missing. {@link #giveBack}
   * follows.
   *
   * @param sliceable the most bytes of the batch that may be divided among lanes
   */
  synchronized void take(LanedBatch batch, long sliceable) {
    List<Lane> taken = batch.lanes;
    taken.clear();
    boolean staysOnFirst = batch.bytes() < options.slicing().leastBytes() && first.load == 0;
    if (!staysOnFirst && !closed && first.connection.isOpen()) {
      noteDemand(batch.bytes(), sliceable);
      choice.choose(batch.bytes(), sliceable, taken);
    }
    if (taken.isEmpty()) {
      taken.add(first);
    }
    batch.isAlone = true;
    for (int i = 0; i < taken.size(); i++) {
      batch.isAlone &= taken.get(i).load == 0;
    }
    batch.loadPerLane = Math.max(1, options.slicing().loadOf(batch.bytes()) / taken.size());
    choice.addLoad(taken, batch.loadPerLane);
  }

  /** A batch that has failed calls this after {@link #close}, so its lanes keep their tickets. */
  synchronized void giveBack(LanedBatch batch) {
    choice.addLoad(batch.lanes, -batch.loadPerLane);
    batch.lanes.clear();
  }

  /** A further link pays for any two batches; a further lane on a link only for enough bytes. */
  @GuardedBy("this")
  private void noteDemand(long bytes, long sliceable) {
    Slicing slicing = options.slicing();
    int needed = slicing.lanesFor(sliceable);
    long load = slicing.loadOf(bytes);
    for (Lane lane : lanes) {
      if (lane != null && lane.load > 0) {
        needed++;
        load += lane.load;
      }
    }
    int worthwhile = Math.max(links.length, slicing.linksFor(load));
    wantedLanes = Math.max(wantedLanes, Math.min(needed, worthwhile));
    if (slicing.isLarge(bytes)) {
      wantedPlaces = options.isFixed() ? lanes.length : links.length;
    }
    if (!opening && nextMissing(1) < lanes.length) {
      environment.execute(this::openMissing);
      opening = true;
    }
  }

  /** The first place from this one on for which a lane is to be opened now, or the length. */
  @GuardedBy("this")
  private int nextMissing(int from) {
    int end = openLanes() < wantedLanes ? lanes.length : wantedPlaces;
    for (int place = from; place < end && !closed; place++) {
      Lane lane = lanes[place];
      boolean isFree = lane == null || (!lane.connection.isOpen() && lane.load == 0);
      int link = links[place % links.length];
      if (isFree
          && environment.nanos() - retryAt[link] >= 0
          && (link == first.link || peer.isUsable(link))) {
        return place;
      }
    }
    return lanes.length;
  }

  @GuardedBy("this")
  private int openLanes() {
    int count = 0;
    for (Lane lane : lanes) {
      count += lane != null && lane.connection.isOpen() ? 1 : 0;
    }
    return count;
  }

  /** One lane at a time, so that a hundred hosts do not flood one that has to refuse them. */
  private void openMissing() {
    try {
      for (int place = reserveFrom(1); place > 0; place = reserveFrom(place + 1)) {
        open(place);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      synchronized (this) {
        opening = false;
      }
    }
  }

  /** Returns the next place for a new lane, which has its share of the budget then; 0: none. */
  private synchronized int reserveFrom(int from) {
    int place = nextMissing(from);
    if (place == lanes.length) {
      return 0;
    }
    if (lanes[place] != null) {
      remove(place); // it has ended while it was idle
    }
    if (!options.isFixed() && !fabric.budget().tryTake(openLanes() - 1)) {
      Arrays.fill(retryAt, environment.nanos() + BETWEEN_ATTEMPTS.toNanos());
      return 0;
    }
    return place;
  }

  private void open(int place) throws InterruptedException {
    int link = links[place % links.length];
    InetSocketAddress address = peer.addresses().get(link);
    Connection made = null;
    boolean kept = false;
    try {
      if (link != first.link && !peer.confirm(link)) {
        onUnreachable(link, "it has failed the test with full frames");
        return;
      }
      made = fabric.connect(link, address, OPENING);
      made.leaveFenceToOwner();
      kept = tryJoin(place, link, made);
    } catch (TransferException e) {
      onUnreachable(link, String.valueOf(e.getMessage()));
      peer.onFailure(link, false);
    } finally {
      if (!kept) {
        returnBudget();
        if (made != null) {
          made.close();
        }
      }
    }
  }

  private boolean tryJoin(int place, int link, Connection made)
      throws TransferException, InterruptedException {
    long start = environment.nanos();
    LanePeer.Admission admission = peer.admit(made, !options.isFixed(), OPENING);
    times.onRoundTrip(environment.nanos() - start);
    synchronized (this) {
      if (closed || admission == LanePeer.Admission.REFUSED) {
        Arrays.fill(retryAt, environment.nanos() + PERIOD.toNanos());
        return false;
      }
      int number = place / links.length * options.links() + link;
      boolean needsAliases = admission == LanePeer.Admission.WITH_ALIASES;
      lanes[place] = new Lane(fabric, peer, number, made, needsAliases);
      if (review == null) {
        review = environment.schedule(PERIOD, this::reviewLater);
      }
      return true;
    }
  }

  private synchronized void onUnreachable(int link, String why) {
    retryAt[link] = environment.nanos() + BETWEEN_ATTEMPTS.toNanos();
    if (first.connection.isOpen()) {
      fabric.traffic().onUnreachable(peer.addresses().get(link), why);
    }
  }

  /** To be called before {@link #close}, whose own failures say nothing about a link. */
  synchronized void onFailure(Lane lane, TransferException failure) {
    boolean timedOut = failure.reason() == Reason.TIMED_OUT;
    boolean brokeAlone = failure.reason() == Reason.DISCONNECTED && lane.link != first.link;
    if (!closed && !hasFailed && (timedOut || brokeAlone)) {
      hasFailed = true;
      peer.onFailure(lane.link, timedOut);
    }
  }

  private void returnBudget() {
    if (!options.isFixed()) {
      fabric.budget().giveBack();
    }
  }

  /** All batches of the lane have succeeded, so the peer need not fence it. */
  @GuardedBy("this")
  private void remove(int place) {
    assert !closed && place > 0 && Objects.requireNonNull(lanes[place]).load == 0;
    lanes[place] = null;
    returnBudget();
  }

  private void reviewLater() {
    environment.execute(() -> {
      if (first.connection.isOpen()) {
        removeSurplus().forEach(Connection::close);
      } else {
        close();
      }
    });
  }

  /** Ends a period. Returns the connections that it has not needed. */
  private synchronized List<Connection> removeSurplus() {
    List<Connection> surplus = new ArrayList<>();
    if (closed) {
      return surplus;
    }
    for (int place = lanes.length - 1; place >= wantedPlaces && !options.isFixed(); place--) {
      Lane lane = lanes[place];
      if (lane == null || lane.load > 0) {
        continue;
      }
      if (openLanes() > wantedLanes || !lane.connection.isOpen()) {
        surplus.add(lane.connection);
        remove(place);
      }
    }
    wantedPlaces = 1;
    wantedLanes = 1;
    review = present().size() > 1 ? environment.schedule(PERIOD, this::reviewLater) : null;
    return surplus;
  }

  private synchronized List<Lane> present() {
    return Arrays.stream(lanes).filter(Objects::nonNull).toList();
  }

  /** Of all lanes whose bytes may still be on the way. The list is final once they are closed. */
  public List<Long> tickets() {
    return present().stream().map(lane -> lane.connection.ticket()).toList();
  }

  /** Closes the first lane first: nothing new begins then. */
  void close() {
    synchronized (this) {
      if (!closed) {
        closed = true;
        present().stream().skip(1).forEach(lane -> returnBudget());
        if (review != null) {
          review.cancel();
        }
      }
    }
    present().forEach(lane -> lane.connection.close());
  }
}
