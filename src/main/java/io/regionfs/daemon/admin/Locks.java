package io.regionfs.daemon.admin;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Which programs hold locks, and which wait for a lock or a word. Each host tells of its own
 * programs, so the uses of two hosts may be a moment apart.
 *
 * @param uses by file, first those for which a program waits; in a file, the holders come first.
 *     Those that {@linkplain Use#tracksUser track users} come last
 * @param omitted how many more uses there are
 * @param silent the hosts that are up, but did not say
 */
public record Locks(List<Use> uses, long omitted, List<String> silent) {
  /**
   * Programs of one host that hold the same lock, or wait for the same.
   *
   * @param path null if it is not known, or was not asked for
   * @param kind {@code flock}, {@code fcntl}, {@code word_change} or {@code word_at_least}
   * @param object what the lock or word belongs to: {@code counter}, {@code barrier}, {@code
   *     event}, {@code lock}, {@code queue} or {@code versions}; null if that is not known
   * @param last null: to the end of any file
   * @param operand the value from which a word has to differ, or which it has to reach: unsigned
   *     and decimal, as JSON's numbers may lose digits; null for a lock
   * @param count of the locks or waits; a process may have several
   * @param processes the ids of a few of them, as far as they are known
   * @param ageMillis of the oldest; null: not known, as it began before its node's restart
   */
  public record Use(
      long inode,
      @Nullable String path,
      String host,
      boolean waits,
      String kind,
      @Nullable String object,
      boolean exclusive,
      long first,
      @Nullable Long last,
      @Nullable String operand,
      long count,
      List<Long> processes,
      @Nullable Long ageMillis) {
    /** Whether this is one of the locks by which a queue or barrier keeps track of its users. */
    public boolean tracksUser() {
      return tracksUser(waits, object);
    }

    public static boolean tracksUser(boolean waits, @Nullable String object) {
      return !waits && ("queue".equals(object) || "barrier".equals(object));
    }
  }
}
