package io.regionfs.memory.remote;

import io.regionfs.memory.AppendOutcomeQuery;
import io.regionfs.memory.CardTableLayout;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.homes.HomeConnection;
import io.regionfs.memory.remote.ExposureMap.Entry;
import io.regionfs.proto.Attached;
import io.regionfs.proto.Exposure;
import io.regionfs.proto.Exposures;
import io.regionfs.proto.SizeSwap;
import org.jspecify.annotations.Nullable;

/**
 * What this host knows of a region over one connection to its home: the address of the slot, which
 * parts are exposed, and what the slot last contained. All of this may be out of date at any time.
 * Each transfer also reads the slot, and so notices a change. Shared by the threads that use the
 * region.
 */
final class RemoteRegionState {

  private final HomeConnection link;
  private final long slotAddress;
  private final int slotKey;
  private final boolean sizeSwappedByCall;
  private final long region;
  private final boolean takesMasks;
  private volatile ExposureMap exposures = ExposureMap.EMPTY;

  /** The {@link io.regionfs.memory.homes.KnownRound} of the exposures. It is written after them. */
  private volatile long round;

  private volatile long sizeWord = SlotLayout.UNKNOWN;
  private volatile long mtimeNanos;
  private volatile long ctimeNanos;
  private volatile long stampedNanos;
  private volatile boolean writtenByHome;
  private volatile @Nullable CardTableLayout cards;
  private volatile boolean mayNeedCards;
  private volatile boolean mayHaveHoles;

  /** The host was the home after this {@code Environment.nanos}. */
  private volatile long confirmedAt;

  RemoteRegionState(HomeConnection link, Attached attached, long askedAt) {
    this.confirmedAt = askedAt;
    this.link = link;
    this.slotAddress = attached.getSlotAddress();
    this.slotKey = attached.getSlotKey();
    this.region = attached.getRegion();
    this.takesMasks = attached.getTakesMasks();
    this.mayNeedCards = attached.getHasCards();
    this.sizeSwappedByCall = attached.getSizeSwap() != SizeSwap.SIZE_SWAP_ONE_SIDED;
  }

  HomeConnection link() {
    return link;
  }

  /** Tells the region from one of the same inode that has moved away from the home and back. */
  long region() {
    return region;
  }

  boolean mayBeReplacedAt(long nanos) {
    return nanos - confirmedAt > AppendOutcomeQuery.SAME_HOME_NANOS;
  }

  void onConfirmed(long askedAt) {
    confirmedAt = askedAt;
  }

  long slotAddress() {
    return slotAddress;
  }

  int slotKey() {
    return slotKey;
  }

  /**
   * Whether this host must call the home to change the size, and must not swap the size one-sided.
   */
  boolean isSizeSwappedByCall() {
    return sizeSwappedByCall;
  }

  /**
   * Whether the home carries out all writes, because other hosts have copies of the region. Once
   * true, it stays true.
   */
  boolean isWrittenByHome() {
    return writtenByHome;
  }

  /** Whether the region had holes below its size when this host last heard of its memory. */
  boolean mayHaveHoles() {
    return mayHaveHoles;
  }

  void setMayHaveHoles(boolean now) {
    mayHaveHoles = now;
  }

  /** For their keys, see {@link Transfer#exposures}. */
  ExposureMap exposures() {
    return round == link.round().number() ? exposures : ExposureMap.EMPTY;
  }

  /** Replaces what is known of a range by the home's answer. */
  synchronized void merge(long from, Exposures answer) {
    writtenByHome |= answer.getWrittenByHome();
    if (answer.getLoan() == 0 && answer.getRound() >= round) {
      ExposureMap kept = answer.getRound() == round ? exposures : ExposureMap.EMPTY;
      exposures = addTo(kept.cleared(from, answer.getCoveredTo()), answer);
      round = answer.getRound();
    }
  }

  static ExposureMap addTo(ExposureMap map, Exposures answer) {
    ExposureMap result = map;
    for (Exposure exposure : answer.getExposuresList()) {
      result =
          result.with(
              new Entry(
                  exposure.getOffset(),
                  exposure.getOffset() + exposure.getLength(),
                  exposure.getAddress(),
                  exposure.getKey(),
                  exposure.getWritable()));
    }
    return result;
  }

  /** Removes the exposures that touch this range. The home has withdrawn them, or is about to. */
  synchronized void forget(long from, long to) {
    exposures = exposures.without(from, to);
  }

  /** The size word last seen, or {@link SlotLayout#UNKNOWN}. */
  long sizeWord() {
    return sizeWord;
  }

  /** Whether the region was direct when its size word was last seen. */
  boolean isDirect() {
    long word = sizeWord;
    return word != SlotLayout.UNKNOWN && SlotLayout.isDirect(word);
  }

  /**
   * With a new epoch, the home has withdrawn the exposures at the end of the region. Using one
   * would break the connection.
   */
  void sizeWord(long word) {
    long before = sizeWord;
    sizeWord = word;
    if (before != SlotLayout.UNKNOWN
        && word != SlotLayout.UNKNOWN
        && SlotLayout.epochOf(before) != SlotLayout.epochOf(word)) {
      forget(
          Math.max(0, Math.min(SlotLayout.sizeOf(before), SlotLayout.sizeOf(word)) - 1),
          Long.MAX_VALUE);
    }
  }

  /** The modification time last seen or written. */
  long mtimeNanos() {
    return mtimeNanos;
  }

  /** The change time last seen or written. */
  long ctimeNanos() {
    return ctimeNanos;
  }

  void times(long mtime, long ctime) {
    mtimeNanos = mtime;
    ctimeNanos = ctime;
  }

  /** The time that this host has last written into the slot. */
  long stampedNanos() {
    return stampedNanos;
  }

  void onStamping(long nanos) {
    stampedNanos = nanos;
  }

  /** Null until this host has asked for them, and if the home has none. */
  @Nullable CardTableLayout cards() {
    return cards;
  }

  /** Whether the home may have cards for the region, for which this host has not asked yet. */
  boolean mayNeedCards() {
    return mayNeedCards;
  }

  void onCards(@Nullable CardTableLayout told) {
    cards = told;
    mayNeedCards = false; // last, so that a writer who reads this first finds the cards
  }

  /** Whether the home applies masks, which a program that lends its memory does not. */
  boolean takesMasks() {
    return takesMasks;
  }
}
