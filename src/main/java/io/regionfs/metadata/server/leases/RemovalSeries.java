package io.regionfs.metadata.server.leases;

import io.regionfs.base.model.BoundedMap;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.server.term.TermEventLoop;
import io.regionfs.metadata.state.EndangeredFiles;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/**
 * Recalls together the files that a node is about to remove from a directory or to rename, for one
 * term. Otherwise each of its commands would wait for a recall before its commit.
 *
 * <p>Each command earns its series a few leases. The next command that has to call a holder spends
 * them on the following files. So the calls grow as read-ahead does while the guess is right, and a
 * wrong guess costs a holder only a few leases per command.
 */
final class RemovalSeries {
  private static final int LEASES_PER_COMMAND = 4;

  /** The command that spends them waits until the holder's kernel has dropped them all. */
  private static final int MOST_LEASES = 256;

  /** A command after a longer pause begins a new series. */
  private static final long PAUSE_NANOS = Duration.ofSeconds(1).toNanos();

  private static final int MOST_SERIES = 4_096;

  private final TermEventLoop term;
  private final RecallTracker recalls;
  private final Map<Key, Series> series = BoundedMap.lru(MOST_SERIES);

  private record Key(int node, long directory) {}

  private record Series(int leases, long lastCommand) {}

  RemovalSeries(TermEventLoop term, RecallTracker recalls) {
    this.term = term;
    this.recalls = recalls;
  }

  /** Called before the recall of the file that is to lose this name. */
  void onCommand(int node, ChangedName name, long file) {
    long now = term.now();
    Key key = new Key(node, name.directory());
    Series before = series.get(key);
    int earned = before != null && now - before.lastCommand < PAUSE_NANOS ? before.leases : 0;
    List<LeaseHolder> called = recalls.otherHolders(file, node);
    if (earned > 0) {
      called.forEach(holder -> recalls.recallUnused(holder, following(name, earned, holder), now));
    }
    int kept = called.isEmpty() ? earned : 0;
    series.put(key, new Series(Math.min(MOST_LEASES, kept + LEASES_PER_COMMAND), now));
  }

  private List<Long> following(ChangedName name, int most, LeaseHolder holder) {
    return EndangeredFiles.after(term.names(), name, most, file -> recalls.holds(holder, file));
  }
}
