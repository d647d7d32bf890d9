package io.regionfs.daemon.admin;

import com.google.errorprone.annotations.CheckReturnValue;
import io.regionfs.base.posix.RawNames;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;

/**
 * Walks through all that is below a directory. The node asks the metadata service, so no file is
 * opened and no request goes through the kernel. A walk goes on past what is {@link
 * UnavailablePath}, and returns those paths.
 *
 * @param inode the number of the directory. It is asked for at the start of each walk
 */
public record TreeWalk(ControlClient node, Path directory, LongSupplier inode) {
  /** How many directories the node is asked for at once. */
  private static final int TOGETHER = 256;

  /**
   * What has been found.
   *
   * @param path its bytes as ISO 8859-1
   */
  public record Found(String path, FileMessages.Entry entry) {
    /** The path for people. */
    public String shownPath() {
      return RawNames.shown(path);
    }
  }

  private record Directory(String path, long inode) {}

  /** The directory's path with its bytes as ISO 8859-1. */
  public String root() {
    return RawNames.of(directory.toString());
  }

  /** Turns the path of what is found into the form of {@link ControlClient#pathInMount}. */
  public UnaryOperator<String> pathsInMount() {
    String top = node.pathInMount(directory);
    int prefix = root().length();
    return path -> top + path.substring(prefix);
  }

  /** As {@link #forEach}, but a file with several names is found only once. */
  @CheckReturnValue
  public List<UnavailablePath> forEachInode(Consumer<Found> each) {
    return forEachInode(each, TreeWalk::refuse);
  }

  /**
   * @param denied is told of each directory that this user may not read, and the walk goes on
   */
  @CheckReturnValue
  public List<UnavailablePath> forEachInode(Consumer<Found> each, Consumer<String> denied) {
    Set<Long> linked = new HashSet<>();
    return forEach(
        found -> {
          FileMessages.Entry entry = found.entry();
          if (entry.isDirectory() || entry.links() < 2 || linked.add(entry.inode())) {
            each.accept(found);
          }
        },
        denied);
  }

  private static void refuse(String directory) {
    throw new CommandException(directory + ": permission denied");
  }

  /**
   * @throws CommandException at a directory that this user may not read
   */
  @CheckReturnValue
  public List<UnavailablePath> forEach(Consumer<Found> each) {
    return forEach(each, TreeWalk::refuse);
  }

  private List<UnavailablePath> forEach(Consumer<Found> each, Consumer<String> denied) {
    UnaryOperator<String> inMount = pathsInMount();
    Deque<Directory> left = new ArrayDeque<>(List.of(new Directory(root(), inode.getAsLong())));
    List<UnavailablePath> unavailable = new ArrayList<>();
    long after = 0;
    while (!left.isEmpty()) {
      List<Directory> asked = new ArrayList<>();
      while (asked.size() < TOGETHER && !left.isEmpty()) {
        asked.add(left.pop());
      }
      List<Long> inodes = asked.stream().map(Directory::inode).toList();
      List<String> paths = asked.stream().map(Directory::path).map(inMount).toList();
      FileMessages.Listing listing =
          node.ask(ControlCommand.TREE, new FileMessages.ListDirectories(inodes, after, paths));
      listing.denied().forEach(index -> denied.accept(RawNames.shown(asked.get(index).path)));
      for (FileMessages.BlockedEntry one : listing.blocked()) {
        String path =
            asked.get(one.directory()).path + (one.name().isEmpty() ? "" : "/" + one.name());
        unavailable.add(new UnavailablePath(RawNames.shown(path), one.host()));
      }
      after = listing.after();
      for (int i = asked.size() - 1; i >= listing.done(); i--) {
        left.push(asked.get(i));
      }
      for (FileMessages.Entry entry : listing.entries()) {
        String path = asked.get(entry.directory()).path + "/" + entry.name();
        each.accept(new Found(path, entry));
        if (entry.isDirectory()) {
          left.add(new Directory(path, entry.inode()));
        }
      }
    }
    return unavailable;
  }
}
