package io.regionfs.persist;

import java.util.List;

/**
 * The generations that pruning keeps, however many others follow. Each manifest passes them on. 0
 * stands for none. The names of the components are stored.
 *
 * @param last the newest that has the last finished save
 * @param previous the same for the save before
 * @param replaced the last one with a finished file that the job has since removed or overwritten
 * @param skipped at most two that a start has not loaded
 * @param skips how many starts have met an unfinished save since the last finished one
 */
record Saves(long last, long previous, long replaced, List<Long> skipped, int skips) {
  static final Saves NONE = new Saves(0, 0, 0, List.of(), 0);

  Saves withFinished(long generation, boolean isNew) {
    return isNew && generation != last
        ? new Saves(generation, last, replaced, skipped, 0)
        : new Saves(generation, previous, replaced, skipped, skips);
  }

  /** A save that counts only because a job has loaded it is no ground for skipping the next. */
  Saves withRaised(long generation, Manifest.Assessment written, Stability now) {
    boolean wasInDoubt = !written.reason().isEmpty();
    Saves next = now.isWhole() ? withFinished(generation, wasInDoubt) : this;
    int doubts = wasInDoubt && now == Stability.FINAL ? 1 : next.skips;
    return new Saves(next.last, next.previous, replaced, skipped, doubts);
  }

  Saves withLastReplaced() {
    return new Saves(last, previous, last, skipped, skips);
  }

  /** Restarts that finish no save do not displace what the first of them has skipped. */
  Saves withSkipped(long generation) {
    List<Long> both =
        skipped.isEmpty()
            ? List.of(generation)
            : List.of(skipped.get(skips > 1 ? 0 : skipped.size() - 1), generation);
    return new Saves(last, previous, replaced, both, skips + 1);
  }

  boolean has(long generation) {
    return generation > 0
        && (List.of(last, previous, replaced).contains(generation) || skipped.contains(generation));
  }
}
