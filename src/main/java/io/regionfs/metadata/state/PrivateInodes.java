package io.regionfs.metadata.state;

import io.regionfs.base.model.InodeId;
import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.state.commands.JournalBackupCommands;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Seals;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Tells which of a node's delegated inodes lead to nothing that another host stores. A file is
 * private if only this host has its bytes. A directory is private if this node has made or changed
 * it, and all its entries are private. The root and directories that evict or ask for copies never
 * are.
 *
 * <p>A tree is named by its highest private directory. Not safe for use by several threads.
 */
public final class PrivateInodes {
  private final Inodes inodes;
  private final int node;
  private final LongPredicate evicts;

  /**
   * For each directory that has any, how many entries are not private. A file that is acquired
   * later than its directory may still count, which only costs speed.
   */
  private final Map<Long, Integer> sharedEntries = new HashMap<>();

  /**
   * Acquired inodes: directories until their first change, sealed files that others may cache, and
   * what no host stores, such as symbolic links.
   */
  private final Set<Long> ofOthers = new HashSet<>();

  PrivateInodes(Inodes inodes, int node, LongPredicate evicts) {
    this.inodes = inodes;
    this.node = node;
    this.evicts = evicts;
  }

  public boolean contains(long id) {
    return isPrivate(inodes.find(id));
  }

  private boolean isPrivate(@Nullable Inode inode) {
    if (inode == null
        || JournalBackupCommands.concern(inode)
        || (!ofOthers.isEmpty() && ofOthers.contains(inode.id))) {
      return false;
    }
    return inode.isDirectory()
        ? inode.id != InodeId.ROOT.value()
            && !evicts.test(inode.id)
            && !sharedEntries.containsKey(inode.id)
        : isHere(inode.home());
  }

  private boolean isHere(int home) {
    return home == 0 || home == node;
  }

  /** The private tree in which the inode has a name; 0: none is known. */
  public long treeOf(long id) {
    Inode inode = inodes.find(id);
    long top = 0;
    while (inode != null && isPrivate(inode)) {
      top = inode.isDirectory() ? inode.id : 0;
      inode = parentOf(inode);
    }
    return top;
  }

  private @Nullable Directory parentOf(Inode inode) {
    long parent =
        inode instanceof Directory directory
            ? directory.parent
            : inode.namedIn == null ? 0 : inode.namedIn.id;
    return inode.links > 0 && parent != inode.id && inodes.find(parent) instanceof Directory found
        ? found
        : null;
  }

  /** The trees that a command changes; null if it reaches beyond private trees. */
  public @Nullable List<Long> treesOf(CommandDescription command, List<Long> footprint) {
    if (makesShared(command.operation().getCreate())) {
      return null;
    }
    List<Long> trees = new ArrayList<>(2);
    for (long id : footprint) {
      Inode inode = inodes.find(id);
      if (inode == null || (isPrivate(inode) && needsNoTree(inode, command))) {
        continue;
      }
      long tree = treeOf(id);
      if (tree == 0) {
        return null;
      }
      if (!trees.contains(tree)) {
        trees.add(tree);
      }
    }
    return trees;
  }

  /** Others cannot reach it, or it is a file in one of the command's directories. */
  private static boolean needsNoTree(Inode inode, CommandDescription command) {
    return inode.links == 0 || (!inode.isDirectory() && command.source() != null);
  }

  private boolean makesShared(Create create) {
    return !isHere(create.getHome()) || create.getReplicas() > 1;
  }

  /** Whether the command may give a name to something that is not private. */
  public boolean addsShared(CommandDescription command) {
    if (command.makesInode()) {
      return makesShared(command.operation().getCreate());
    }
    return command.target() != null
        && (command.source() == null
            ? !contains(command.subject())
            : command.names().stream().anyMatch(name -> count(name) > 0));
  }

  // ---- changes

  /** This node is about to change the directory, or a file in it. */
  public void onUse(long id) {
    if (!ofOthers.isEmpty()
        && inodes.find(id) instanceof Directory directory
        && ofOthers.remove(id)
        && isPrivate(directory)) {
      add(parentOf(directory), -1);
    }
  }

  /** These inodes have arrived with their entries. */
  void onAcquired(List<Inode> acquired) {
    acquired.stream()
        .filter(inode -> inode.type() != FileType.FILE_TYPE_FILE || Seals.isSealed(inode))
        .forEach(inode -> ofOthers.add(inode.id));
    acquired.forEach(inode -> recount(inode.id));
  }

  /** To be called before these names change. The result is to be run afterwards. */
  Runnable beforeChange(List<ChangedName> names) {
    int[] before = counts(names);
    return () -> {
      int[] after = counts(names);
      for (int i = 0; i < after.length; i++) {
        if (after[i] != before[i]) {
          add(inodes.directory(names.get(i).directory()), after[i] - before[i]);
        }
      }
    };
  }

  private int[] counts(List<ChangedName> names) {
    int[] counts = new int[names.size()];
    for (int i = 0; i < counts.length; i++) {
      counts[i] = count(names.get(i));
    }
    return counts;
  }

  private int count(ChangedName name) {
    Entry entry = inodes.entry(name);
    return entry == null || contains(entry.inode) ? 0 : 1;
  }

  /**
   * The inode is about to be returned.
   *
   * @return false if it has names in unknown directories, so that all need a {@link #recount}
   */
  boolean onLeaving(Inode inode) {
    boolean wasPrivate = isPrivate(inode);
    forget(inode.id);
    if (!wasPrivate) {
      return true;
    }
    add(parentOf(inode), 1);
    return inode.isDirectory() || inode.links == (inode.namedIn == null ? 0 : 1);
  }

  void forget(long id) {
    sharedEntries.remove(id);
    ofOthers.remove(id);
  }

  void recount(long id) {
    if (inodes.find(id) instanceof Directory directory) {
      int[] shared = {0};
      directory.visitAfter(
          0,
          entry -> {
            shared[0] += contains(entry.inode) ? 0 : 1;
            return true;
          });
      add(directory, shared[0] - sharedEntries.getOrDefault(id, 0));
    }
  }

  private void add(@Nullable Directory first, int entries) {
    int change = entries;
    for (Directory one = first; one != null && change != 0; one = parentOf(one)) {
      boolean wasPrivate = isPrivate(one);
      if (sharedEntries.merge(one.id, change, Integer::sum) <= 0) {
        sharedEntries.remove(one.id);
      }
      change = Boolean.compare(wasPrivate, isPrivate(one));
    }
  }
}
