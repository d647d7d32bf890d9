package io.regionfs.metadata.state;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandRevision;
import io.regionfs.metadata.ProtoConversions;
import io.regionfs.metadata.state.commands.DirectoryPaths;
import io.regionfs.metadata.state.commands.EvictCommand;
import io.regionfs.metadata.state.commands.Footprint;
import io.regionfs.metadata.state.commands.Leftovers;
import io.regionfs.metadata.state.records.ChangedInodes;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Exports.Place;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.Command;
import io.regionfs.proto.Evict;
import io.regionfs.proto.EvictingDirectories;
import io.regionfs.proto.EvictingDirectory;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Victim;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The files below directories that evict, in the order of their last opens or writes. Only the
 * leader has it, for one term: opens are not worth a commit. A file that has not been opened in the
 * term is ordered by its access and modification times.
 *
 * <p>Directories and symbolic links are here too, as they may become {@link Leftovers}.
 *
 * <p>Commands on single files update the index as they are applied, and an {@link EvictionSweep}
 * finds the rest. An outdated index costs order, never a file: see {@link EvictCommand}.
 *
 * <p>Not safe for use by several threads.
 */
public final class EvictionIndex {
  static final Comparator<File> OLDEST_FIRST =
      Comparator.<File>comparingLong(file -> file.opened).thenComparingLong(file -> file.inode);

  private static final int MOST_LISTED = 200;

  private final Map<Long, File> files = new HashMap<>();
  private final Map<Long, Tree> trees = new TreeMap<>();

  private boolean evictsLeftovers;

  /** One file. Guarded by the index. */
  static final class File {
    final long inode;
    List<Place> names = List.of();

    /** Of the last open or write, in nanoseconds since 1970. */
    long opened;

    /** No earlier than the last write, also if a program has set the file's time back. */
    long written;

    /** What {@link Inode#writtenAt} was when the index last looked. */
    private long writtenByTimes;

    final boolean regular;
    private long bytes;
    private @Nullable Tree tree;

    private File(Inode inode, long opened) {
      this.inode = inode.id;
      this.opened = opened;
      this.written = inode.ctime();
      this.writtenByTimes = inode.writtenAt();
      this.regular = inode.home() != 0;
    }
  }

  /** The files that have the same {@link EvictionRule#top}. Guarded by the index. */
  static final class Tree {
    final long top;

    /** Those that may be evicted to make room when they are closed. */
    final NavigableSet<File> order = new TreeSet<>(OLDEST_FIRST);

    /** The same for symbolic links and emptied directories. */
    final NavigableSet<File> leftovers = new TreeSet<>(OLDEST_FIRST);

    /** The memory of the files in {@link #order}. */
    long orderedBytes;

    private final EvictingDirectory.Builder counts = EvictingDirectory.newBuilder();

    private Tree(long top) {
      this.top = top;
    }

    private NavigableSet<File> orderOf(File file) {
      return file.regular ? order : leftovers;
    }
  }

  /** Whether any directory evicts or lets files expire. */
  public static boolean isNeeded(Namespace names) {
    return !names.inodes().evicting().isEmpty();
  }

  /** Whether files may be removed from this directory. */
  public static boolean covers(Namespace names, long directory) {
    return names.inodes().find(directory) instanceof Directory found
        && EvictionRule.of(names.inodes(), found).applies();
  }

  public boolean contains(long inode) {
    return files.containsKey(inode);
  }

  List<File> files() {
    return List.copyOf(files.values());
  }

  /** A node has sent a command of this revision, so all replicas know it. */
  public void onRevision(int revision) {
    if (revision >= CommandRevision.EVICTS_LEFTOVERS) {
      evictsLeftovers = true;
    }
  }

  boolean evictsLeftovers() {
    return evictsLeftovers;
  }

  Collection<Tree> trees() {
    return trees.values();
  }

  /**
   * Follows a command that was carried out.
   *
   * @return whether it may have changed the rules of directories, so that a sweep is due
   */
  public boolean applied(Namespace names, Command command, ChangedInodes changedInodes) {
    Inodes inodes = names.inodes();
    Operation operation = command.getOperation();
    if (operation.hasEvict()) {
      count(operation.getEvict(), inodes);
    }
    boolean directories = false;
    // Names come first, so that a renamed file keeps its place in the order.
    for (Command one : operation.getDelegated().getCommandsList()) {
      directories |= follow(inodes, one.getOperation(), ProtoConversions.nanos(one.getStamp()));
    }
    if (command.getClientId() != 0
        || !operation.hasOpen()) { // else the leader has heard of an older open
      directories |= follow(inodes, operation, names.lastStamp());
    }
    for (int i = 0; i < changedInodes.count(); i++) {
      File file = files.get(changedInodes.inode(i));
      Inode inode =
          file == null
              ? null
              : refresh(inodes, file, directory -> EvictionRule.of(inodes, directory));
      if (file != null && inode != null && inode.writtenAt() != file.writtenByTimes) {
        file.writtenByTimes = inode.writtenAt();
        written(file, Math.min(names.lastStamp(), inode.writtenAt()));
      }
      directories |=
          (operation.hasSetXattr() || operation.hasRemoveXattr())
              && inodes.find(changedInodes.inode(i)) instanceof Directory;
    }
    return directories;
  }

  /** Returns whether a directory has moved. */
  private boolean follow(Inodes inodes, Operation operation, long now) {
    CommandDescription command = CommandDescription.of(operation);
    File file = files.get(command.subject());
    if (command.target() != null) {
      named(inodes, command.target(), now);
      if (command.source() != null) { // it has an inode after an exchange
        named(inodes, command.source(), now);
      }
    } else if (operation.hasOpen()) {
      opened(command.subject(), now, 0);
    } else if (file != null && operation.getSetAttributes().hasMtime()) {
      written(file, now); // the new time hides the writes before it
    }
    return !Footprint.movedDirectories(inodes, command).isEmpty();
  }

  private void written(File file, long time) {
    file.written = Math.max(file.written, time);
    reorder(file, Math.max(file.opened, time));
  }

  private void reorder(File file, long opened) {
    NavigableSet<File> order = file.tree == null ? null : file.tree.orderOf(file);
    boolean ordered = order != null && order.remove(file);
    file.opened = opened;
    if (order != null && ordered) {
      order.add(file);
    }
  }

  private void count(Evict evict, Inodes inodes) {
    for (Victim victim : evict.getVictimsList()) {
      File file = files.get(victim.getInode());
      Inode inode = inodes.find(victim.getInode());
      if (file != null
          && file.regular
          && file.tree != null
          && (inode == null || inode.links == 0)) {
        EvictingDirectory.Builder counts = file.tree.counts;
        switch (evict.getReason()) {
          case EVICT_REASON_ROOM -> counts.setEvicted(counts.getEvicted() + 1);
          case EVICT_REASON_AGE -> counts.setExpired(counts.getExpired() + 1);
          default -> counts.setLost(counts.getLost() + 1);
        }
      }
    }
  }

  private void named(Inodes inodes, ChangedName name, long now) {
    Entry entry = inodes.entry(name);
    if (entry != null) {
      boolean known = files.containsKey(entry.inode);
      add(inodes, new Place(name.directory(), entry), now, each -> EvictionRule.of(inodes, each));
      File file = files.get(entry.inode);
      if (!known && file != null && file.regular && file.tree != null) {
        file.tree.counts.setMisses(file.tree.counts.getMisses() + 1);
      }
    }
  }

  /** Adds a name, if it is one of a file that may be removed. */
  void add(Inodes inodes, Place place, long opened, Function<Directory, EvictionRule> rules) {
    File file =
        files.computeIfAbsent(
            place.entry().inode, id -> new File(inodes.of(place.entry()), opened));
    if (!file.names.contains(place)) {
      file.names = Stream.concat(file.names.stream(), Stream.of(place)).toList();
      var _ = refresh(inodes, file, rules);
    }
  }

  /** Brings a file up to date. Returns its inode; null if it has left the index. */
  @Nullable Inode refresh(Inodes inodes, File file, Function<Directory, EvictionRule> rules) {
    leaveTree(file);
    Inode inode = inodes.find(file.inode);
    List<Place> names = new ArrayList<>();
    int evicting = 0;
    long top = 0;
    for (Place place : file.names) {
      Directory parent = inode == null ? null : EvictCommand.parentOf(inodes, place, inode);
      EvictionRule rule = parent == null ? EvictionRule.NONE : rules.apply(parent);
      if (parent != null && inode != null && rule.covers(parent, inode)) {
        names.add(place);
        evicting += rule.evicts(parent, inode) ? 1 : 0;
        top = rule.top();
      }
    }
    file.names = List.copyOf(names);
    if (inode == null
        || names.isEmpty()
        || !(EvictCommand.isEvictable(inodes, inode) || Leftovers.isCandidate(inode))) {
      file.names = List.of();
      files.remove(file.inode, file);
      return null;
    }
    file.bytes = inode.allocatedBytes();
    Tree tree = trees.computeIfAbsent(top, Tree::new);
    file.tree = tree;
    if (!file.regular) {
      if (evicting > 0
          && (!(inode instanceof Directory directory) || Leftovers.isEmptied(inodes, directory))) {
        tree.leftovers.add(file);
      }
      return inode;
    }
    tree.counts.setFiles(tree.counts.getFiles() + 1).setBytes(tree.counts.getBytes() + file.bytes);
    if (evicting == inode.links && !EvictionRule.isPinned(inode)) {
      tree.order.add(file);
      tree.orderedBytes += file.bytes;
    }
    return inode;
  }

  private static void leaveTree(File file) {
    Tree tree = file.tree;
    file.tree = null;
    if (tree != null && !file.regular) {
      tree.leftovers.remove(file);
    } else if (tree != null) {
      tree.counts
          .setFiles(tree.counts.getFiles() - 1)
          .setBytes(tree.counts.getBytes() - file.bytes);
      tree.orderedBytes -= tree.order.remove(file) ? file.bytes : 0;
    }
  }

  /** Forgets the counts of directories that evict no more. */
  void dropUnusedTrees(Inodes inodes) {
    trees
        .values()
        .removeIf(tree -> tree.counts.getFiles() == 0 && !inodes.evicting().contains(tree.top));
  }

  /**
   * Notes opens of a file, if it is in the index.
   *
   * @param time of the last one, in nanoseconds since 1970
   */
  public void opened(long inode, long time, int hits) {
    File file = files.get(inode);
    Tree tree = file == null ? null : file.tree;
    if (file != null && tree != null) {
      tree.counts.setHits(tree.counts.getHits() + hits);
      reorder(file, Math.max(file.opened, time));
    }
  }

  /** When the file was last opened; 0 if it is not in the index. */
  public long openedAt(long inode) {
    File file = files.get(inode);
    return file == null ? 0 : file.opened;
  }

  /** As {@link File#written}; 0 if the file is not in the index. */
  public long writtenAt(long inode) {
    File file = files.get(inode);
    return file == null ? 0 : file.written;
  }

  /** The directories that evict, with their counts. */
  public EvictingDirectories list(Namespace names) {
    Inodes inodes = names.inodes();
    List<Long> tops = inodes.evicting().stream().limit(MOST_LISTED).toList();
    DirectoryPaths paths = new DirectoryPaths(inodes, tops);
    EvictingDirectories.Builder list = EvictingDirectories.newBuilder();
    for (long top : tops) {
      if (inodes.find(top) instanceof Directory directory) {
        EvictionRule rule = EvictionRule.of(inodes, directory);
        list.addDirectories(
            trees
                .computeIfAbsent(top, Tree::new)
                .counts
                .clone()
                .setDirectory(top)
                .setPath(paths.of(top))
                .setLru(rule.lru() != null)
                .setTtlSeconds(rule.ttlSeconds()));
      }
    }
    return list.build();
  }
}
