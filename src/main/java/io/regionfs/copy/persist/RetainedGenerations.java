package io.regionfs.copy.persist;

import java.util.List;

/**
 * The generations that pruning keeps; 0 stands for none. Each manifest passes them on.
 *
 * @param last the newest at rest
 * @param previous the newest at rest before it whose large files differ
 * @param replaced the last at rest with a large file that was removed or overwritten later
 * @param skipped at most two that a start has not loaded
 * @param skips above 0 if the next start must not give up new work
 */
record RetainedGenerations(long last, long previous, long replaced, List<Long> skipped, int skips) {
  static final RetainedGenerations NONE = new RetainedGenerations(0, 0, 0, List.of(), 0);

  RetainedGenerations withRest(long generation, boolean differs) {
    long before = differs && generation != last ? last : previous;
    return new RetainedGenerations(generation, before, replaced, skipped, skips);
  }

  RetainedGenerations withLastReplaced() {
    return new RetainedGenerations(last, previous, last, skipped, skips);
  }

  RetainedGenerations withSkips(int count) {
    return new RetainedGenerations(last, previous, replaced, skipped, count);
  }

  RetainedGenerations withSkipped(long generation) {
    long before = skipped.isEmpty() ? generation : skipped.getLast();
    return new RetainedGenerations(last, previous, replaced, List.of(before, generation), 1);
  }

  boolean has(long generation) {
    return List.of(last, previous, replaced).contains(generation) || skipped.contains(generation);
  }
}
