package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Rename;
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

  /** Whether a command of this kind can endanger any file. */
  public static boolean mayExist(Operation operation) {
    return switch (operation.getOperationCase()) {
      case REMOVE -> !operation.getRemove().getDirectory();
      case CHANGE_CACHE ->
          operation.getChangeCache().getEntriesList().stream()
              .anyMatch(entry -> entry.getReplaces() != 0);
      case RENAME, LINK, ACQUIRE_INODES, END_EXPORT, EVICT -> true;
      default -> false;
    };
  }

  /** The files that the command would endanger if it were applied now. */
  public static List<Long> of(Namespace namespace, Operation operation) {
    Inodes inodes = namespace.inodes();
    List<Long> files = new ArrayList<>(2);
    switch (operation.getOperationCase()) {
      case REMOVE ->
          add(
              files,
              named(inodes, operation.getRemove().getParent(), operation.getRemove().getName()));
      case RENAME -> {
        Rename rename = operation.getRename();
        add(files, named(inodes, rename.getOldParent(), rename.getOldName()));
        add(files, named(inodes, rename.getNewParent(), rename.getNewName()));
      }
      case LINK -> add(files, inodes.find(operation.getLink().getInode()));
      case END_EXPORT -> add(files, inodes.find(operation.getEndExport()));
      case EVICT ->
          operation.getEvict().getVictimsList().forEach(victim -> files.add(victim.getInode()));
      case CHANGE_CACHE ->
          operation
              .getChangeCache()
              .getEntriesList()
              .forEach(entry -> add(files, inodes.find(entry.getReplaces())));
      case ACQUIRE_INODES ->
          operation.getAcquireInodes().getInodesList().forEach(id -> add(files, inodes.find(id)));
      default -> {}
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
        .filter(
            id ->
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

  private static @Nullable Inode named(Inodes inodes, long parent, ByteString name) {
    Entry entry = inodes.find(parent) instanceof Directory directory ? directory.find(name) : null;
    return entry == null ? null : inodes.of(entry);
  }

  private static void add(List<Long> files, @Nullable Inode inode) {
    if (inode != null && inode.type() == FileType.FILE_TYPE_FILE) {
      files.add(inode.id);
    }
  }
}
