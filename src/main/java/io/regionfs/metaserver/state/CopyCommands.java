package io.regionfs.metaserver.state;

import com.google.protobuf.ByteString;
import io.regionfs.meta.Metadata;
import io.regionfs.model.Copies;
import io.regionfs.model.Errno;
import io.regionfs.proto.Create;
import io.regionfs.proto.FileType;
import io.regionfs.proto.Reply;
import io.regionfs.proto.SetCopies;
import io.regionfs.proto.TakeHome;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/**
 * Says which nodes have copies of a file's bytes. A copy counts if it has everything that was ever
 * acknowledged: only then it may replace the home. The numbers of these nodes are an extended
 * attribute that programs can neither see nor set.
 */
final class CopyCommands {
  /** The attribute {@link Metadata#REPLICAS}. */
  static final ByteString WANTED = ByteString.copyFromUtf8(Metadata.REPLICAS);

  private static final ByteString HOSTS = ByteString.copyFromUtf8("regionfs.copies");

  private final Inodes inodes;
  private final Nodes nodes;

  CopyCommands(Inodes inodes, Nodes nodes) {
    this.inodes = inodes;
    this.nodes = nodes;
  }

  static boolean isWanted(ByteString attribute) {
    return attribute.equals(WANTED);
  }

  /** Whether the bytes of a file, or of new files in a directory, should be on several hosts. */
  static boolean areWanted(Inode inode) {
    return inode.xattrs != null && inode.xattrs.get(WANTED) != null;
  }

  /** The value that new inodes in a directory inherit; empty if it has none. */
  static ByteString wantedIn(Directory parent) {
    ByteString value = parent.xattrs == null ? null : parent.xattrs.get(WANTED);
    return value == null ? ByteString.EMPTY : value;
  }

  /** The value that the host asks for that makes a file; empty if it asks for no copies. */
  static ByteString askedFor(Create create) {
    int wanted = create.getReplicas();
    return wanted < 2 || wanted > Copies.MOST
        ? ByteString.EMPTY
        : ByteString.copyFromUtf8(String.valueOf(wanted));
  }

  /** On how many hosts the bytes should be; 0 if only on the home. */
  static int wanted(Inode inode) {
    ByteString value = inode.xattrs == null ? null : inode.xattrs.get(WANTED);
    return value == null || value.size() != 1 ? 0 : value.byteAt(0) - '0';
  }

  /** The nodes with copies that count, without the home. */
  static List<Integer> hosts(Inode inode) {
    ByteString value = inode.xattrs == null ? null : inode.xattrs.get(HOSTS);
    return value == null
        ? List.of()
        : Arrays.stream(value.toStringUtf8().split(",")).map(Integer::valueOf).toList();
  }

  /** If a host with a copy has become the home, the former home has the copy now. */
  static void swap(Inodes inodes, Inode inode, int formerHome) {
    if (hosts(inode).contains(inode.home)) {
      List<Integer> hosts = new ArrayList<>(withoutHome(inode));
      hosts.add(formerHome);
      setHosts(inodes, inode, hosts);
    }
  }

  private static List<Integer> withoutHome(Inode inode) {
    return hosts(inode).stream().filter(host -> host != inode.home).toList();
  }

  private static void setHosts(Inodes inodes, Inode inode, List<Integer> hosts) {
    Xattrs now = inode.xattrs == null ? Xattrs.NONE : inode.xattrs;
    if (!hosts.isEmpty()) {
      String text = hosts.stream().map(String::valueOf).collect(Collectors.joining(","));
      ByteString value = inodes.shared(ByteString.copyFromUtf8(text));
      inodes.setXattrs(inode, now.with(HOSTS, value, 0, Integer.MAX_VALUE));
    } else if (now.get(HOSTS) != null) {
      inodes.setXattrs(inode, now.without(HOSTS));
    }
  }

  Reply set(SetCopies set) {
    Inode inode = fileAt(set.getInode(), set.getHome());
    List<Integer> before = hosts(inode);
    for (int host : set.getCopiesList()) {
      if (host == inode.home || (!before.contains(host) && !nodes.isLiving(host))) {
        throw new RefusedException(Errno.ENXIO, "node " + host + " cannot have a copy");
      }
    }
    if (set.getCopiesCount() > 0) {
      requireKnown();
    }
    setHosts(inodes, inode, set.getCopiesList());
    return FixedReplies.DONE;
  }

  private void requireKnown() {
    Nodes.Member unaware = nodes.unaware();
    if (unaware != null) {
      throw new RefusedException(
          Errno.EOPNOTSUPP,
          "host "
              + unaware.identity().getName()
              + " does not know files with copies: upgrade RegionFS there first");
    }
  }

  private Inode fileAt(long id, int home) {
    Inode inode = inodes.get(id);
    if (inode.type() != FileType.FILE_TYPE_FILE || inode.home != home) {
      throw new RefusedException(Errno.ESTALE, "the file is not at node " + home);
    }
    return inode;
  }

  Reply takeHome(TakeHome take) {
    Inode inode = fileAt(take.getInode(), take.getFrom());
    if (!hosts(inode).contains(take.getTo())) {
      throw new RefusedException(Errno.ESTALE, "the copy at node " + take.getTo() + " is old");
    }
    if (!take.getLost() && nodes.isLiving(take.getFrom())) {
      throw new RefusedException(Errno.EBUSY, "node " + take.getFrom() + " is at work");
    }
    if (!nodes.isLiving(take.getTo())) {
      throw new RefusedException(Errno.ENXIO, "node " + take.getTo() + " is away");
    }
    inodes.move(inode, take.getTo());
    setHosts(inodes, inode, take.getAdoptsCopies() ? withoutHome(inode) : List.of());
    return FixedReplies.attributes(inode);
  }
}
