package io.regionfs.fs.fuse.cache.names;

import io.regionfs.base.model.Name;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The suspect names of {@link KernelNames}, by inode. A name stays here after it has expired,
 * because a system call that has used it may still be running. Not safe for use by several threads.
 */
public final class SuspectInodes {
  /** A call that has used a name sends its next request within this time. */
  private static final long LINGER = Duration.ofSeconds(1).toNanos();

  /** No name expires further in the future; {@link KernelNames#renamed} may add a second lease. */
  private static final long FURTHEST_EXPIRY = 2 * KernelNames.LONGEST;

  /** Of a file with more hard links, the latest ones are kept. */
  private static final int MOST_NAMES = 16;

  /**
   * @param until when the name expires
   */
  public record Link(long directory, Name name, long until) {}

  /** The oldest is the first. No list is empty. */
  private final Map<Long, List<Link>> links = new LinkedHashMap<>();

  void add(long inode, Link link) {
    remove(inode, link.directory, link.name);
    List<Link> known = links.remove(inode);
    List<Link> all = known == null ? new ArrayList<>(1) : known;
    if (all.size() == MOST_NAMES) {
      all.remove(0);
    }
    all.add(link);
    links.put(inode, all);
    for (var oldest = links.values().iterator(); oldest.hasNext(); oldest.remove()) {
      List<Link> next = oldest.next();
      if (links.size() <= KernelNames.MOST
          && link.until - next.getLast().until < FURTHEST_EXPIRY + LINGER) {
        break;
      }
    }
  }

  /** The kernel does not have this name any more, and no call is using it. */
  void remove(long inode, long directory, Name name) {
    List<Link> known = links.get(inode);
    if (known != null) {
      known.removeIf(link -> link.directory == directory && link.name.equals(name));
      if (known.isEmpty()) {
        links.remove(inode);
      }
    }
  }

  /** The names that a call may have used before a request that came at this time. */
  List<Link> of(long inode, long time) {
    List<Link> known = links.get(inode);
    return known == null
        ? List.of()
        : known.stream().filter(link -> time - link.until < LINGER).toList();
  }
}
