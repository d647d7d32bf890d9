package io.regionfs.metadata.state.commands;

import io.regionfs.metadata.CommandDescription;
import io.regionfs.metadata.CommandDescription.ChangedName;
import io.regionfs.metadata.state.records.Directory;
import io.regionfs.metadata.state.records.Entry;
import io.regionfs.metadata.state.records.Inode;
import io.regionfs.metadata.state.records.Inodes;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Query;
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

  /** The inode that a query is about; 0 if it is about none that can be delegated. */
  public static long of(Query query) {
    return switch (query.getQueryCase()) {
      case LOOKUP -> query.getLookup().getParent();
      case ATTRIBUTES_OF -> query.getAttributesOf();
      case LIST -> query.getList().getDirectory();
      case LINK_TARGET_OF -> query.getLinkTargetOf();
      case XATTR -> query.getXattr().getInode();
      case XATTR_NAMES_OF -> query.getXattrNamesOf();
      case CONFLICTING_LOCK -> query.getConflictingLock().getInode();
      case EXPORT_OF -> query.getExportOf();
      default -> 0;
    };
  }

  /** All but those {@link #between} two directories. */
  public static List<Long> of(Inodes inodes, CommandDescription command) {
    if (command.source() == null) {
      return command.inodes();
    }
    List<Long> all = new ArrayList<>(4);
    for (ChangedName changed : command.names()) {
      all.add(changed.directory());
      Entry entry = inodes.entry(changed);
      if (entry != null) {
        all.add(entry.inode);
      }
    }
    return all;
  }

  /** The existing inode to which a command gives a name; null if there is none. */
  public static @Nullable Inode moved(Inodes inodes, CommandDescription command) {
    ChangedName source = command.source();
    if (command.target() == null) {
      return null;
    }
    return source == null ? inodes.find(command.subject()) : inodes.behind(source);
  }

  /** The directories that have the names of a rename between two directories. */
  public static List<Long> movedDirectories(Inodes inodes, CommandDescription command) {
    if (!command.crossesDirectories()) {
      return List.of();
    }
    List<Long> moved = new ArrayList<>(2);
    for (ChangedName changed : command.names()) {
      Entry entry = inodes.entry(changed);
      if (entry != null && entry.type() == FileType.FILE_TYPE_DIRECTORY) {
        moved.add(entry.inode);
      }
    }
    return List.copyOf(moved);
  }

  /**
   * If a directory moves: the ways up from its old and its new parent, until they meet. They show
   * that it does not move below itself, as long as nobody else moves one of these.
   */
  public static List<Long> between(Inodes inodes, CommandDescription command) {
    if (movedDirectories(inodes, command).isEmpty()) {
      return List.of();
    }
    Set<Long> ways = new LinkedHashSet<>(wayUp(inodes, command.directories().get(0)));
    for (long directory : wayUp(inodes, command.directories().get(1))) {
      if (!ways.remove(directory)) {
        ways.add(directory);
      }
    }
    return List.copyOf(ways);
  }

  /** A directory and those above it, up to the root or to the first that is not here. */
  public static List<Long> wayUp(Inodes inodes, long directory) {
    List<Long> way = new ArrayList<>(List.of(directory));
    long id = directory;
    while (inodes.find(id) instanceof Directory found && found.parent != id) {
      id = found.parent;
      way.add(id);
    }
    return way;
  }
}
