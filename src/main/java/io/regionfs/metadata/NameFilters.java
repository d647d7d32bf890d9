package io.regionfs.metadata;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.proto.NewNames;
import io.regionfs.proto.Query;
import io.regionfs.proto.Reply;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.zip.CRC32;
import org.jspecify.annotations.Nullable;

/**
 * Tells which names a busy directory certainly did not have when its attributes were last read.
 *
 * <p>A lease on such a directory is soon recalled. The kernel reads its attributes before each
 * lookup in it, in the same system call. The answer also brings the hashes of the names that were
 * added since the last one. So the lookup of a new name needs no call of its own. Removals are not
 * reported: a filter has a superset of the names. Thread-safe.
 */
public final class NameFilters {
  /** In all filters together. The service sends none of a directory with half as many. */
  public static final int MOST_NAMES = 100_000;

  private static final int MOST_DIRECTORIES = 1_000;

  private final Map<InodeId, Filter> filters = new ConcurrentHashMap<>();
  private final AtomicInteger names = new AtomicInteger();

  /** Guarded by its monitor. */
  public static final class Filter {
    final Set<Integer> hashes = new HashSet<>();

    /** It has all names that still exist and have at most this cookie. */
    long cookie;

    /** How often this node has seen the directory in a state that the filter may not have. */
    long gaps = 1;

    /** The {@link #gaps} before the latest question whose answer was complete. */
    long closedGaps;

    public synchronized int size() {
      return hashes.size();
    }

    /** Whether the name was in none of the states for which this filter was complete. */
    public synchronized boolean lacks(Name name) {
      return !hashes.contains(hash(name.bytes()));
    }
  }

  /**
   * @param names null unless it has all names of the state that the reply shows
   */
  public record Answer(Reply reply, @Nullable Filter names) {}

  /** The hash in {@link NewNames}. */
  public static int hash(byte[] name) {
    CRC32 sum = new CRC32();
    sum.update(name);
    return (int) sum.getValue();
  }

  /** A call has found no such name. */
  public void onMissed(InodeId directory) {
    if (filters.size() >= MOST_DIRECTORIES) {
      clear();
    }
    filters.computeIfAbsent(directory, key -> new Filter());
  }

  private void clear() {
    filters.clear();
    names.set(0);
  }

  /** This node has seen the directory, or a part of it, without the new names. */
  public void onSeen(InodeId directory) {
    Filter filter = filters.get(directory);
    if (filter != null) {
      synchronized (filter) {
        filter.gaps++;
      }
    }
  }

  /** This node has seen a state of the directory for which that filter was complete. */
  public void onSeen(InodeId directory, @Nullable Filter complete) {
    if (filters.get(directory) != complete) {
      onSeen(directory);
    }
  }

  public void onFound(InodeId directory, Name name) {
    Filter filter = filters.get(directory);
    if (filter != null) {
      synchronized (filter) {
        filter.gaps += filter.hashes.contains(hash(name.bytes())) ? 0 : 1;
      }
    }
  }

  /** Sends the query for an inode's attributes. */
  public Answer ask(InodeId inode, Query.Builder query, Function<Query.Builder, Reply> service) {
    Filter filter = filters.get(inode);
    long gaps = 0;
    if (filter != null) {
      synchronized (filter) {
        gaps = filter.gaps;
        query.setNamesAfter(filter.cookie);
      }
    }
    Reply reply = service.apply(query);
    NewNames added = reply.getNewNames();
    if (filter != null) {
      synchronized (filter) {
        filter.hashes.addAll(added.getHashesList());
        filter.cookie = Math.max(filter.cookie, added.getCookie());
        filter.closedGaps = Math.max(filter.closedGaps, added.getComplete() ? gaps : 0);
      }
      if (names.addAndGet(added.getHashesCount()) > MOST_NAMES) {
        clear();
      }
    }
    if (!added.getComplete() || filters.get(inode) != filter) {
      onSeen(inode);
      return new Answer(reply, null);
    }
    return new Answer(reply, filter);
  }

  /** See {@link Metadata#wasAbsent}. */
  public boolean wasAbsent(InodeId directory, Name name) {
    Filter filter = filters.get(directory);
    if (filter == null) {
      return false;
    }
    synchronized (filter) {
      return filter.closedGaps == filter.gaps && filter.lacks(name);
    }
  }
}
