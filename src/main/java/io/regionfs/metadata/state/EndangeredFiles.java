package io.regionfs.metadata.state;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.CommandDescription.Trait;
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
