package io.regionfs.metadata.state;

import io.regionfs.base.model.Layout;
import io.regionfs.metadata.state.commands.EvictCommand;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Exports.Place;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.EvictReason;
import io.regionfs.proto.Victim;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * One walk through the directories that evict. It completes the {@link EvictionIndex}, and finds
 * the files that have expired or are lost. Commands run between its steps. For one thread.
 */
public final class EvictionSweep {
  private static final int STEP = 2_000;

  private final EvictionIndex index;
  private final long now;
  private final BiPredicate<Long, Layout> lost;
  private final Deque<Long> directories = new ArrayDeque<>();

  private final List<Victim> expired = new ArrayList<>();
  private final List<Victim> vanished = new ArrayList<>();
  private long shortestTtlSeconds = Long.MAX_VALUE;

  /** How far the first of {@link #directories} has been read. */
  private long cookie;

  /** Null during the walk. */
  private @Nullable Iterator<EvictionIndex.File> unchecked;

  /**
   * @param now in nanoseconds since 1970
   * @param lost whether a file with this layout cannot be read; called under the replica's lock
   */
  public EvictionSweep(
      Namespace names, EvictionIndex index, long now, BiPredicate<Long, Layout> lost) {
    this.index = index;
    this.now = now;
    this.lost = lost;
    directories.addAll(names.inodes().evicting());
  }

  /** Returns false when the sweep is complete. */
  public boolean step(Namespace names) {
    Inodes inodes = names.inodes();
    Map<Long, EvictionRule> known = new HashMap<>();
    Function<Directory, EvictionRule> rules =
        directory -> known.computeIfAbsent(directory.id, id -> EvictionRule.of(inodes, directory));
    if (!directories.isEmpty()) {
      for (int left = STEP; left > 0 && !directories.isEmpty(); ) {
        left -= 1 + walk(inodes, rules);
      }
      return true;
    }
    Iterator<EvictionIndex.File> files = unchecked != null ? unchecked : index.files().iterator();
    unchecked = files;
    check(inodes, files, rules);
    index.dropUnusedTrees(inodes);
    return files.hasNext();
  }

  /** Reads a part of the first directory. Returns the number of entries. */
  private int walk(Inodes inodes, Function<Directory, EvictionRule> rules) {
    long id = directories.getFirst();
    List<Entry> entries = new ArrayList<>();
    if (inodes.find(id) instanceof Directory directory && rules.apply(directory).applies()) {
      long ttl = rules.apply(directory).ttlSeconds();
      shortestTtlSeconds = ttl == 0 ? shortestTtlSeconds : Math.min(shortestTtlSeconds, ttl);

      directory.visitAfter(cookie, entry -> entries.add(entry) && entries.size() < STEP);
    }
    for (Entry entry : entries) {
      Inode inode = inodes.of(entry);
      index.add(inodes, new Place(id, entry), inode.usedAt(now), rules);
      if (inode.isDirectory() && !EvictionRule.isTop(inode)) {
        directories.add(inode.id);
      }
    }
    cookie = entries.size() < STEP ? 0 : entries.get(STEP - 1).cookie();
    if (cookie == 0) {
      directories.removeFirst();
    }
    return entries.size();
  }

  private void check(
      Inodes inodes, Iterator<EvictionIndex.File> files, Function<Directory, EvictionRule> rules) {
    EvictCommand byAge = new EvictCommand(inodes, EvictReason.EVICT_REASON_AGE, now);
    EvictCommand byLoss = new EvictCommand(inodes, EvictReason.EVICT_REASON_LOST, now);
    for (int i = 0; i < STEP && files.hasNext(); i++) {
      EvictionIndex.File file = files.next();
      Inode inode = index.refresh(inodes, file, rules);
      if (inode != null && EvictCommand.isEvictable(inodes, inode)) {
        boolean isLost = lost.test(inode.id, inode.layout());
        Victim victim =
            isLost
                ? byLoss.victim(inode, file.names)
                : byAge.expired(inode, file.names, file.written);
        if (victim != null) {
          (isLost ? vanished : expired).add(victim);
        }
      }
    }
  }

  /** Without the files that were written since they were found. */
  public List<Victim> expired() {
    return expired.stream().filter(victim -> index.writtenAt(victim.getInode()) < now).toList();
  }

  public List<Victim> lost() {
    return vanished;
  }

  /** {@link Long#MAX_VALUE} if no directory has one. */
  public long shortestTtlSeconds() {
    return shortestTtlSeconds;
  }
}
