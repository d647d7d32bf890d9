package io.regionfs.cli;

import io.regionfs.daemon.ControlClient;
import io.regionfs.daemon.state.RunningMounts;
import io.regionfs.proto.FileType;
import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Walks through all that is below a directory. The node asks the metadata service, so no file is
 * opened and no request goes through the kernel.
 */
final class TreeWalk {
  /** How many directories the node is asked for at once. */
  private static final int TOGETHER = 256;

  /**
   * What has been found.
   *
   * @param path its bytes as ISO 8859-1
   * @param home the number of the host that has a file's bytes
   * @param bytes the memory that it uses
   * @param links the number of its names
   * @param replicas on how many hosts the bytes of a file should be
   * @param stripeHosts the numbers of the hosts that have the stripes of a file, if it is striped
   * @param copyHosts the numbers of the hosts that have copies of it
   * @param unsettled whether a file was opened for writing since its size was reported
   */
  record Found(
      String path,
      long inode,
      int type,
      long user,
      long home,
      long size,
      long bytes,
      long links,
      long replicas,
      List<?> stripeHosts,
      List<?> copyHosts,
      boolean unsettled) {
    /** Whether a host has bytes of the file, not counting copies. */
    boolean isAt(long host) {
      return home == host || stripeHosts.contains(host);
    }

    /** The same, counting copies. */
    boolean hasBytesAt(long host) {
      return isAt(host) || copyHosts.contains(host);
    }

    /** False for a file that is known to be empty, so that no host is needed to read it. */
    boolean mayHaveBytes() {
      return size > 0 || unsettled;
    }

    boolean isFile() {
      return type == FileType.FILE_TYPE_FILE_VALUE;
    }

    boolean isDirectory() {
      return type == FileType.FILE_TYPE_DIRECTORY_VALUE;
    }
  }

  private record Directory(String path, long inode) {}

  private final RunningMounts.Entry node;
  private final Consumer<Found> each;

  /** Those at the front come first. What is found goes to the end. */
  private final Deque<Directory> left = new ArrayDeque<>();

  private TreeWalk(RunningMounts.Entry node, Consumer<Found> each) {
    this.node = node;
    this.each = each;
  }

  static void below(MountedPath directory, Consumer<Found> each) {
    TreeWalk walk = new TreeWalk(directory.node(), each);
    walk.left.add(new Directory(bytesOf(directory), directory.inode()));
    walk.run();
  }

  /** The path with its bytes as ISO 8859-1. */
  static String bytesOf(MountedPath directory) {
    return new String(
        directory.path().toString().getBytes(StandardCharsets.UTF_8), StandardCharsets.ISO_8859_1);
  }

  private void run() {
    long after = 0;
    while (!left.isEmpty()) {
      List<Directory> asked = new ArrayList<>();
      while (asked.size() < TOGETHER && !left.isEmpty()) {
        asked.add(left.pop());
      }
      Map<String, @Nullable Object> answer =
          ControlClient.ask(
              node,
              Map.of(
                  "command",
                  "tree",
                  "directories",
                  asked.stream().map(Directory::inode).toList(),
                  "after",
                  after),
              StatusCommand.DEADLINE);
      after = number(answer.get("after"));
      int done = (int) number(answer.get("done"));
      for (int i = asked.size() - 1; i >= done; i--) {
        left.push(asked.get(i));
      }
      if (answer.get("entries") instanceof List<?> entries) {
        entries.forEach(entry -> found(asked, entry));
      }
    }
  }

  private void found(List<Directory> asked, @Nullable Object entry) {
    if (entry instanceof List<?> fields) {
      Found one =
          new Found(
              asked.get((int) number(fields.get(0))).path + "/" + fields.get(1),
              number(fields.get(2)),
              (int) number(fields.get(3)),
              number(fields.get(4)),
              number(fields.get(5)),
              number(fields.get(6)),
              number(fields.get(7)),
              number(fields.get(8)),
              number(fields.get(9)),
              fields.get(10) instanceof List<?> hosts ? hosts : List.of(),
              fields.size() > 11 && fields.get(11) instanceof List<?> copies ? copies : List.of(),
              fields.size() > 12 && Boolean.TRUE.equals(fields.get(12)));
      each.accept(one);
      if (one.isDirectory()) {
        left.add(new Directory(one.path, one.inode));
      }
    }
  }

  private static long number(@Nullable Object value) {
    return value instanceof Long number ? number : 0;
  }
}
