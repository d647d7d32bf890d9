package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.BoundedMap;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import java.util.Map;
import java.util.OptionalLong;

/**
 * Tells the versions of a file apart if its attributes do not. A FUSE filesystem such as rclone
 * shows old attributes for minutes, while it reads the new bytes, and some files have no identity.
 * So the first <i>sample</i> of a file, a checksum of its two ends, becomes part of its version.
 * The host at which the cache was added decides which sample was the first. Safe for use by many
 * threads.
 */
final class Samples {
  private static final int MOST_REMEMBERED = 100_000;

  @GuardedBy("this")
  private final Map<InodeId, Long> first = BoundedMap.lru(MOST_REMEMBERED);

  private volatile Question others = (host, file, sample) -> true;

  /** Asks a host for {@link #offer}. True also if the host does not answer. */
  @FunctionalInterface
  interface Question {
    boolean offerAt(NodeId host, InodeId file, long sample);
  }

  /** The samples of one file. */
  record OfFile(Samples all, InodeId file, NodeId adder) {
    boolean isKnown() {
      return first().isPresent();
    }

    OptionalLong first() {
      return all.firstOf(file);
    }

    /** As {@link Samples#offer}. May wait for another host. */
    boolean offer(long sample) {
      return (isKnown() || all.others.offerAt(adder, file, sample)) && all.offer(file, sample);
    }
  }

  void askBy(Question question) {
    others = question;
  }

  /** Returns whether it is the file's first sample, or equals it. */
  synchronized boolean offer(InodeId file, long sample) {
    return first.computeIfAbsent(file, key -> sample) == sample;
  }

  private synchronized OptionalLong firstOf(InodeId file) {
    Long known = first.get(file);
    return known == null ? OptionalLong.empty() : OptionalLong.of(known);
  }
}
