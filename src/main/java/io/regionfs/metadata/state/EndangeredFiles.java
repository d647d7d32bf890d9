package io.regionfs.metadata.state;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandDescription.Trait;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.metadata.state.records.Nodes;
import io.regionfs.proto.FileType;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * Finds the files of which the service must know all opens before it applies a command: those that
 * the command may remove or delegate. A file that gets a new name counts too, because a command
 * that follows in the log may remove it by that name.
 */
public final class EndangeredFiles {
  /** Bounds the search for following files, among those of other hosts. */
  private static final int ENTRIES_PER_FILE = 64;

  private EndangeredFiles() {}

  /** The files that the command would endanger if it were applied now. */
  public static List<Long> of(Namespace namespace, CommandDescription command) {
    if (!command.is(Trait.ENDANGERS) || command.operation().hasEvict()) {
      return command.endangered(); // victims count whatever their type
    }
    List<Long> files = new ArrayList<>(2);
    if (command.source() != null) {
      for (ChangedName name : command.names()) {
        add(files, namespace.inodes().behind(name));
      }
    }
    for (long inode : command.endangered()) {
      add(files, namespace.inodes().find(inode));
    }
    return files;
  }

  /**
   * The closed files that follow the named file in its directory and have the same home. A program
   * that removes what one host has made comes to these next.
   *
   * @param most how many of the wanted ones are returned
   */
  public static List<Long> after(
      Namespace namespace, ChangedName name, int most, LongPredicate wanted) {
    Inodes inodes = namespace.inodes();
    Entry named = inodes.entry(name);
    Inode first = inodes.behind(name);
    List<Long> files = new ArrayList<>();
    if (named == null || first == null) {
      return files;
    }
    int[] left = {most * ENTRIES_PER_FILE};
    inodes
        .directory(name.directory())
        .visitAfter(
            named.cookie(),
            entry -> {
              Inode inode = inodes.find(entry.inode);
              if (isClosedFileAt(inode, first.home()) && wanted.test(entry.inode)) {
                files.add(entry.inode);
              }
              return files.size() < most && --left[0] > 0;
            });
    return files;
  }

  private static boolean isClosedFileAt(@Nullable Inode inode, int home) {
    return inode != null
        && inode.type() == FileType.FILE_TYPE_FILE
        && inode.home() == home
        && !inode.isAtHome();
  }

  /**
   * The files whose memory an open of this node keeps: those without a name, and evictable ones
   * that it does not write.
   */
  public static List<Long> keptBy(Namespace namespace, int node, LongPredicate evictable) {
    Inodes inodes = namespace.inodes();
    Nodes.Member member = namespace.nodes().find(node);
    if (member == null) {
      return List.of();
    }
    return member
        .opens()
        .filter(id ->
            isNameless(inodes.find(id)) || (evictable.test(id) && onlyReads(inodes, id, node)))
        .toList();
  }

  private static boolean isNameless(@Nullable Inode inode) {
    return inode != null && inode.links == 0;
  }

  private static boolean onlyReads(Inodes inodes, long file, int node) {
    Inode inode = inodes.find(file);
    return inode != null
        && inode.opens != null
        && !inode.opens.writes(node)
        && !inodes.delegations().isDelegated(file);
  }

  private static void add(List<Long> files, @Nullable Inode inode) {
    if (inode != null && inode.type() == FileType.FILE_TYPE_FILE) {
      files.add(inode.id);
    }
  }
}
