package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Operation;
import io.regionfs.proto.Rename;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The inodes that a command reads or changes. A node applies a command if it holds all of them, and
 * the service if no node holds any. So the commands of different holders commute.
 */
public final class Footprint {
  private Footprint() {}

  /** A name that a command adds, removes or gives another inode. */
  record ChangedName(long directory, ByteString name) {
    @Nullable Entry entryIn(Inodes inodes) {
      return inodes.find(directory) instanceof Directory found ? found.find(name) : null;
    }
  }

  static List<ChangedName> names(Operation operation) {
    Rename rename = operation.getRename();
    return switch (operation.getOperationCase()) {
      case CREATE ->
          List.of(
              new ChangedName(operation.getCreate().getParent(), operation.getCreate().getName()));
      case LINK ->
          List.of(new ChangedName(operation.getLink().getParent(), operation.getLink().getName()));
      case REMOVE ->
          List.of(
              new ChangedName(operation.getRemove().getParent(), operation.getRemove().getName()));
      case RENAME ->
          List.of(
              new ChangedName(rename.getOldParent(), rename.getOldName()),
              new ChangedName(rename.getNewParent(), rename.getNewName()));
      default -> List.of();
    };
  }

  /** The directories in which a command changes names. */
  public static List<Long> directories(Operation operation) {
    List<Long> all = new ArrayList<>(2);
    for (ChangedName changed : names(operation)) {
      if (!all.contains(changed.directory)) {
        all.add(changed.directory);
      }
    }
    return all;
  }

  /** All but those {@link #between} two directories. */
  static List<Long> of(Inodes inodes, Operation operation) {
    if (!operation.hasRemove() && !operation.hasRename()) {
      return NamedInodes.of(operation);
    }
    List<Long> all = new ArrayList<>(4);
    for (ChangedName changed : names(operation)) {
      all.add(changed.directory);
      Entry entry = changed.entryIn(inodes);
      if (entry != null) {
        all.add(entry.inode);
      }
    }
    return all;
  }

  /** The directories that have the names of a rename between two directories. */
  static List<Long> movedDirectories(Inodes inodes, Operation operation) {
    if (operation.getRename().getOldParent() == operation.getRename().getNewParent()) {
      return List.of();
    }
    List<Long> moved = new ArrayList<>(2);
    for (ChangedName changed : names(operation)) {
      Entry entry = changed.entryIn(inodes);
      if (entry != null && entry.type() == FileType.FILE_TYPE_DIRECTORY) {
        moved.add(entry.inode);
      }
    }
    return moved;
  }

  /**
   * If a directory moves: the ways up from its old and its new parent, until they meet. They show
   * that it does not move below itself, as long as nobody else moves one of these.
   */
  static List<Long> between(Inodes inodes, Operation operation) {
    if (movedDirectories(inodes, operation).isEmpty()) {
      return List.of();
    }
    Set<Long> ways = new LinkedHashSet<>(wayUp(inodes, operation.getRename().getOldParent()));
    for (long directory : wayUp(inodes, operation.getRename().getNewParent())) {
      if (!ways.remove(directory)) {
        ways.add(directory);
      }
    }
    return List.copyOf(ways);
  }

  /** A directory and those above it, up to the root or to the first that is not here. */
  static List<Long> wayUp(Inodes inodes, long directory) {
    List<Long> way = new ArrayList<>(List.of(directory));
    long id = directory;
    while (inodes.find(id) instanceof Directory found && found.parent != id) {
      id = found.parent;
      way.add(id);
    }
    return way;
  }
}
