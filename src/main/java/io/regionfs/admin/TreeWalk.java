package io.regionfs.admin;

import io.regionfs.posix.NativeText;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * Walks through all that is below a directory. The node asks the metadata service, so no file is
 * opened and no request goes through the kernel.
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
      return NativeText.shown(path);
    }
  }

  private record Directory(String path, long inode) {}

  /** The directory's path with its bytes as ISO 8859-1. */
  public String root() {
    return NativeText.of(directory.toString());
  }

  /** As {@link #forEach}, but a file with several names is found only once. */
  public void forEachInode(Consumer<Found> each) {
    forEachInode(each, TreeWalk::refuse);
  }

  /**
   * @param denied is told of each directory that this user may not read, and the walk goes on
   */
  public void forEachInode(Consumer<Found> each, Consumer<String> denied) {
    Set<Long> linked = new HashSet<>();
    forEach(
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
  public void forEach(Consumer<Found> each) {
    forEach(each, TreeWalk::refuse);
  }

  private void forEach(Consumer<Found> each, Consumer<String> denied) {
    String top = node.pathInMount(directory);
    int prefix = root().length();
    Deque<Directory> left = new ArrayDeque<>(List.of(new Directory(root(), inode.getAsLong())));
    long after = 0;
    while (!left.isEmpty()) {
      List<Directory> asked = new ArrayList<>();
      while (asked.size() < TOGETHER && !left.isEmpty()) {
        asked.add(left.pop());
      }
      List<Long> inodes = asked.stream().map(Directory::inode).toList();
      List<String> paths = asked.stream().map(one -> top + one.path.substring(prefix)).toList();
      FileMessages.Listing listing =
          node.ask(ControlCommand.TREE, new FileMessages.ListDirectories(inodes, after, paths));
      listing.denied().forEach(index -> denied.accept(NativeText.shown(asked.get(index).path)));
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
  }
}
