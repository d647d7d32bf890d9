package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Errno;
import io.regionfs.proto.Create;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Which nodes have the stripes of a file. This is an extended attribute that programs can neither
 * see nor set: the length of a stripe, then the numbers of the nodes.
 */
final class StripedFiles {
  /** The attribute {@link Metadata#STRIPE} of directories. */
  static final ByteString WANTED = ByteString.copyFromUtf8(Metadata.STRIPE);

  private static final ByteString LAYOUT = ByteString.copyFromUtf8("regionfs.stripes");

  private StripedFiles() {}

  private static Xattrs xattrs(Inode inode) {
    return inode.xattrs == null ? Xattrs.NONE : inode.xattrs;
  }

  static ByteString wantedIn(Inode directory) {
    ByteString value = directory.xattrs == null ? null : directory.xattrs.get(WANTED);
    return value == null ? ByteString.EMPTY : value;
  }

  private static List<String> layout(Inode inode) {
    ByteString value = inode.xattrs == null ? null : inode.xattrs.get(LAYOUT);
    return value == null ? List.of() : Arrays.asList(value.toStringUtf8().split(",", -1));
  }

  /** The length of a stripe; 0: the file is not striped. */
  static long bytes(Inode inode) {
    List<String> layout = layout(inode);
    return layout.isEmpty() ? 0 : Long.parseLong(layout.get(0));
  }

  /** The nodes with stripes, in their order; empty if the file is not striped. */
  static List<Integer> hosts(Inode inode) {
    List<String> layout = layout(inode);
    // Every change of a file asks, and an empty stream is not free.
    return layout.isEmpty() ? List.of() : layout.stream().skip(1).map(Integer::valueOf).toList();
  }

  /**
   * Refuses a layout with which a file could not be read: EINVAL.
   *
   * @return whether the new file is to be striped
   */
  static boolean check(Create create) {
    List<Integer> hosts = create.getStripeHostsList();
    if (hosts.isEmpty()) {
      return false;
    }
    boolean possible =
        create.getStripeBytes() > 0
            && hosts.size() > 1
            && hosts.get(0) == create.getHome()
            && new HashSet<>(hosts).size() == hosts.size();
    if (!possible) {
      throw new RefusedException(Errno.EINVAL, "stripes that no file can have");
    }
    return true;
  }

  static void set(Inodes inodes, Inode inode, long bytes, List<Integer> hosts) {
    inodes.countStripes(inode, -1);
    String text =
        bytes + "," + hosts.stream().map(String::valueOf).collect(Collectors.joining(","));
    inodes.setXattrs(
        inode, xattrs(inode).with(LAYOUT, ByteString.copyFromUtf8(text), 0, Integer.MAX_VALUE));
    inodes.countStripes(inode, 1);
  }

  /** The stripes of one node are at another one now. */
  static void move(Inodes inodes, Inode inode, int from, int to) {
    List<Integer> hosts = new ArrayList<>(hosts(inode));
    hosts.replaceAll(host -> host == from ? to : host);
    long bytes = bytes(inode);
    inodes.countStripes(inode, -1);
    inodes.setXattrs(inode, xattrs(inode).without(LAYOUT));
    if (inode.home == from) {
      inodes.move(inode, to);
    }
    set(inodes, inode, bytes, hosts);
  }
}
