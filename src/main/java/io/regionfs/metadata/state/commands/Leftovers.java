package io.regionfs.metadata.state.commands;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.state.records.CachedInodes;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.EvictionRule;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Symlink;
import io.regionfs.proto.Victim;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;

/**
 * What is left of a cache's entries when their files were evicted: emptied directories and dangling
 * symbolic links. They use no memory, but would fill a quota of files. Changes nothing.
 */
public final class Leftovers {
  private Leftovers() {}

  /** Whether the inode can become a leftover. */
  public static boolean isCandidate(Inode inode) {
    return (inode.isDirectory() || inode instanceof Symlink) && !CachedInodes.isCached(inode);
  }

  /** A directory that was never used, or that somebody has configured, is none. */
  public static boolean isEmptied(Inodes inodes, Directory directory) {
    return directory.isEmpty() && directory.hasHadEntries() && !isConfigured(inodes, directory);
  }

  private static boolean isConfigured(Inodes inodes, Directory directory) {
    return EvictionRule.hasAttribute(directory) || inodes.quotas().isLimited(directory.id);
  }

  /**
   * The directories that become leftovers, level by level, once the victims are gone.
   *
   * @param spared inodes that stay
   */
  public static List<Directory> after(Inodes inodes, List<Victim> victims, List<Long> spared) {
    Deque<Long> parents = new ArrayDeque<>();
    victims.forEach(victim -> victim.getNamesList().forEach(name -> parents.add(name.getParent())));
    Map<Long, Integer> removedNames = new HashMap<>();
    List<Directory> emptied = new ArrayList<>();
    while (!parents.isEmpty()) {
      Directory directory = inodes.directory(parents.remove());
      if (removedNames.merge(directory.id, 1, Integer::sum) == directory.count()
          && isCandidate(directory)
          && !isConfigured(inodes, directory)
          && !spared.contains(directory.id)
          && inodes.find(directory.parent) instanceof Directory parent
          && EvictionRule.of(inodes, parent).evicts(parent, directory)) {
        emptied.add(directory);
        parents.add(parent.id);
      }
    }
    return emptied;
  }

  /**
   * @param top the directory that evicts; a link that leads out of it is no leftover
   */
  static boolean is(Inodes inodes, Directory parent, Inode inode, long top) {
    if (inode instanceof Directory directory) {
      return isEmptied(inodes, directory);
    }
    String target = inode.target().toString(StandardCharsets.ISO_8859_1);
    List<String> names =
        Arrays.stream(target.split("/", -1)).filter(name -> !name.isEmpty()).toList();
    Directory tree = inodes.directory(top);
    if (!target.startsWith("/")) {
      End end = walk(inodes, parent, names);
      return end.missing && inodes.isWithin(end.directory, tree);
    }
    // The service does not know the mount point. So the first suffix that enters the tree counts.
    Directory root = inodes.directory(InodeId.ROOT.value());
    return tree != root
        && IntStream.range(1, names.size())
            .mapToObj(from -> walk(inodes, root, names.subList(from, names.size())))
            .filter(end -> inodes.isWithin(end.directory, tree))
            .findFirst()
            .filter(End::missing)
            .isPresent();
  }

  /** The last directory on a path, and whether it is known to lack the next name. */
  private record End(Directory directory, boolean missing) {}

  /** Follows no further link, and does not leave the filesystem. */
  private static End walk(Inodes inodes, Directory start, List<String> names) {
    Directory at = start;
    for (String name : names) {
      if (name.equals("..") && at.parent == at.id) {
        break;
      } else if (name.equals("..")) {
        at = inodes.directory(at.parent);
      } else if (!name.equals(".")) {
        Entry entry = at.find(ByteString.copyFrom(name, StandardCharsets.ISO_8859_1));
        if (entry == null || !(inodes.of(entry) instanceof Directory next)) {
          return new End(at, entry == null && !inodes.delegations().isDelegated(at.id));
        }
        at = next;
      }
    }
    return new End(at, false);
  }
}
