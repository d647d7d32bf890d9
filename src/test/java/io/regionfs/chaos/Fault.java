package io.regionfs.chaos;

import java.time.Duration;

/**
 * Something that a cluster has to bear, and that ends.
 *
 * @param target a host as 'scripts/cluster' names it; empty for the metadata service's leader,
 *     which shows only when the fault begins
 * @param lasts how long until it is healed
 */
record Fault(Kind kind, String target, Duration lasts) {
  enum Kind {
    KILL("killed"),
    /** The host falls silent, and comes back without its memory and its journal. */
    POWER_OFF("without power"),
    /** A cleaner removes the host's memory of files with copies. It excuses no error. */
    CLEAN("without the memory of its replicated files"),
    PAUSE("paused"),
    CUT("cut off"),
    /** For less than a lease, while large appends are under way. */
    BRIEF_CUT("cut off in the middle of transfers"),
    /** Of a host with two links. It excuses no error. */
    CUT_FIRST_LINK("without its first link"),
    CUT_SECOND_LINK("without its second link"),
    NARROW_FIRST_LINK("getting no large frames over its first link"),
    NARROW_SECOND_LINK("sending no large frames over its second link"),
    /** The network lets little through. */
    SLOW("slowed down"),
    KILL_LEADER("killed as the leader"),
    /** Another replica leads. */
    TRANSFER("relieved as the leader"),
    FULL_DISK("left without room on its disk"),
    FULL_MEMORY("left without free memory"),
    /** Its cached copies have to give way. */
    LARGE_JOB("beside a job that needs its memory"),
    /** Files move to the host. */
    MOVE("given files"),
    DRAIN("drained");

    private final String text;

    Kind(String text) {
      this.text = text;
    }

    /** What happened to the target, for people. */
    String text() {
      return text;
    }
  }

  /** Whether a host with a mount may lose its lease. */
  boolean silencesHost() {
    return !isOfMetadata()
        && switch (kind) {
          case KILL, POWER_OFF, PAUSE, CUT, BRIEF_CUT, SLOW -> true;
          default -> false;
        };
  }

  boolean isOfMetadata() {
    return target.isEmpty() || target.startsWith("meta");
  }
}
