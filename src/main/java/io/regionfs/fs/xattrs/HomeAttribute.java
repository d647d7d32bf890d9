package io.regionfs.fs.xattrs;

import io.regionfs.base.model.AbsentHolderException;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.model.UserInput;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The attribute {@code regionfs.home}. Of a file, it is the host that has the bytes, and setting it
 * moves them. Of a directory, it says where files that are made in it have their home: see {@link
 * HomeChoice}.
 */
public final class HomeAttribute {
  private static final byte[] NAME = Metadata.HOME.getBytes(StandardCharsets.UTF_8);
  private static final String DOWN = ", which is down";

  private final Metadata metadata;
  private final Regions regions;
  private final NodeId self;
  private final HomeChoice choice;

  public HomeAttribute(Metadata metadata, Regions regions, NodeId self, HomeChoice choice) {
    this.choice = choice;
    this.regions = regions;
    this.self = self;
    this.metadata = metadata;
  }

  byte[] get(InodeId inode) {
    Attributes attributes = metadata.attributes(inode);
    if (attributes.hasOrigin()) {
      throw new FsException(Errno.ENODATA, "a file of a cache has no home");
    }
    return switch (attributes.type()) {
      case FILE -> metadata.node(attributes.home()).name().getBytes(StandardCharsets.UTF_8);
      case DIRECTORY -> metadata.xattr(inode, NAME);
      default -> throw new FsException(Errno.ENODATA, "only files and directories have a home");
    };
  }

  /**
   * For a message about EIO, which is all that the kernel passes on: the absent host to which the
   * inode is delegated, or the primaries of a file and the host with its buffered writes. If some
   * of these are down, only those.
   */
  byte[] neededHosts(InodeId inode) {
    Attributes file;
    try {
      file = metadata.attributes(inode);
    } catch (AbsentHolderException e) {
      return (e.host() + DOWN).getBytes(StandardCharsets.UTF_8);
    }
    if (file.type() != FileType.FILE || file.hasOrigin()) {
      throw new FsException(Errno.ENODATA, "the inode needs no host");
    }
    List<ClusterNode> hosts =
        Stream.concat(file.layout().primaries().stream(), Stream.of(bufferingHost(file)))
            .filter(host -> !host.equals(NodeId.NONE))
            .map(metadata::node)
            .toList();
    boolean allUp = hosts.stream().allMatch(ClusterNode::alive);
    return hosts.stream()
        .filter(host -> allUp || !host.alive())
        .map(host -> host.name() + (allUp ? "" : DOWN))
        .distinct()
        .collect(Collectors.joining(" and "))
        .getBytes(StandardCharsets.UTF_8);
  }

  private NodeId bufferingHost(Attributes file) {
    try {
      return metadata.node(file.home()).alive()
          ? regions.bufferingHost(file.inode(), file.home())
          : NodeId.NONE;
    } catch (FsException e) {
      return NodeId.NONE; // the home is named instead
    }
  }

  /** The possible homes, a line for each: "here" or "there", its free bytes, and its name. */
  byte[] lenders() {
    return metadata.nodes().stream()
        .filter(ClusterNode::mayTakeFiles)
        .map(node ->
            (node.id().equals(self) ? "here " : "there ")
                + node.freeBytes()
                + " "
                + node.name()
                + "\n")
        .collect(Collectors.joining())
        .getBytes(StandardCharsets.UTF_8);
  }

  /** EPERM if the inode is neither file nor directory. EINVAL for a host that is not known. */
  void set(InodeId inode, byte[] value, int flags) {
    String home = parse(new String(value, StandardCharsets.UTF_8));
    Attributes attributes = metadata.attributes(inode);
    if (attributes.type() == FileType.FILE) {
      move(attributes, hostFor(home));
    } else {
      requireDirectory(inode);
      metadata.setXattr(inode, NAME, home.getBytes(StandardCharsets.UTF_8), flags);
    }
  }

  /** A keyword, or a host's name as the cluster spells it. */
  private String parse(String typed) {
    List<String> known = new ArrayList<>(List.of(HomeChoice.HERE, HomeChoice.EMPTIEST));
    if (!known.contains(UserInput.strip(typed))) {
      metadata.nodes().stream().map(ClusterNode::name).sorted().forEach(known::add);
    }
    String home = UserInput.hostName(typed, known);
    if (!known.contains(home)) {
      throw AttributeRefusal.of(
          Metadata.HOME, Errno.EINVAL, "'" + home + "' is none of " + String.join(", ", known));
    }
    return home;
  }

  private NodeId hostFor(String wish) {
    if (wish.equals(HomeChoice.EMPTIEST)) {
      return choice.emptiestOfAll();
    }
    return metadata.nodes().stream()
        .filter(node ->
            wish.equals(HomeChoice.HERE) ? node.id().equals(self) : node.name().equals(wish))
        .filter(ClusterNode::isLender)
        .map(ClusterNode::id)
        .findAny()
        .orElseThrow(() ->
            AttributeRefusal.of(Metadata.HOME, Errno.ENOSPC, "'" + wish + "' lends no memory now"));
  }

  private void move(Attributes file, NodeId to) {
    if (file.hasOrigin()) {
      throw AttributeRefusal.of(Metadata.HOME, Errno.EROFS, "a file of a cache has no home");
    }
    if (file.layout().hasSeveralParts()) {
      throw AttributeRefusal.of(
          Metadata.HOME, Errno.EPERM, "the parts of the file have several homes");
    }
    if (!file.home().equals(to)) {
      regions.move(file.inode(), file.home(), to);
    }
  }

  /** EPERM if the inode is no directory. */
  void remove(InodeId inode) {
    requireDirectory(inode);
    metadata.removeXattr(inode, NAME);
  }

  private void requireDirectory(InodeId inode) {
    AttributeRefusal.unlessDirectory(
        metadata.attributes(inode), Metadata.HOME, "a file always has a home");
  }
}
