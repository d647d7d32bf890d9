package io.regionfs.fs.xattrs;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FileType;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Layout;
import io.regionfs.base.model.UserInput;
import io.regionfs.fs.inodes.EmptyFiles;
import io.regionfs.memory.Regions;
import io.regionfs.metadata.ClusterNode;
import io.regionfs.metadata.Metadata;
import java.nio.charset.StandardCharsets;
import java.util.List;

/**
 * The attribute {@code regionfs.replicas}: on how many hosts the bytes of a file are, the home
 * included. What is made in a directory inherits the directory's.
 */
final class ReplicasAttribute {
  private static final byte[] NAME = Metadata.REPLICAS.getBytes(StandardCharsets.UTF_8);

  private final Metadata metadata;
  private final Regions regions;
  private final EmptyFiles emptyFiles;

  ReplicasAttribute(Metadata metadata, Regions regions, EmptyFiles emptyFiles) {
    this.emptyFiles = emptyFiles;
    this.metadata = metadata;
    this.regions = regions;
  }

  byte[] get(InodeId inode) {
    return metadata.xattr(inode, NAME);
  }

  /** EINVAL unless the value is 1, 2 or 3. */
  void set(InodeId inode, byte[] value, int flags) {
    Attributes attributes = requireFileOrDirectory(inode);
    int wanted = parse(value);
    if (wanted > 1 && attributes.type() == FileType.FILE && attributes.layout().hasSeveralParts()) {
      requireHosts(attributes.layout(), wanted);
    }
    metadata.setXattr(
        inode, NAME, Integer.toString(wanted).getBytes(StandardCharsets.UTF_8), flags);
    tellHome(attributes, wanted);
  }

  /** A host keeps at most one replica of a file. */
  private void requireHosts(Layout layout, int wanted) {
    List<ClusterNode> nodes = metadata.recentNodes();
    int needed = layout.parts().size() * wanted;
    if (nodes.stream().filter(ClusterNode::isLender).count() < needed) {
      throw AttributeRefusal.of(
          Metadata.REPLICAS,
          Errno.EINVAL,
          "the "
              + layout.parts().size()
              + " parts of the file and their replicas need "
              + needed
              + " hosts: add hosts, or copy the file into a directory with this attribute");
    }
  }

  private static int parse(byte[] value) {
    try {
      return UserInput.replicas(new String(value, StandardCharsets.UTF_8));
    } catch (IllegalArgumentException e) {
      throw AttributeRefusal.of(Metadata.REPLICAS, Errno.EINVAL, "it can be 1, 2 or 3");
    }
  }

  void remove(InodeId inode) {
    Attributes attributes = requireFileOrDirectory(inode);
    metadata.removeXattr(inode, NAME);
    tellHome(attributes, 1);
  }

  private void tellHome(Attributes file, int wanted) {
    if (file.type() != FileType.FILE) {
      return;
    }
    if (file.atHome() || file.size() > 0 || file.layout().isReplicated()) {
      keepCopies(file, wanted);
    } else if (wanted > 1) {
      emptyFiles.makeRegion(file, wanted);
    }
  }

  /** A file that was removed after it had got the attribute needs no copies. */
  private void keepCopies(Attributes file, int wanted) {
    try {
      regions.keepCopies(file.inode(), file.layout(), wanted);
    } catch (FsException e) {
      if (!e.foundFileRemoved()) {
        throw e;
      }
    }
  }

  private Attributes requireFileOrDirectory(InodeId inode) {
    Attributes attributes = metadata.attributes(inode);
    if (attributes.type() != FileType.FILE && attributes.type() != FileType.DIRECTORY) {
      throw AttributeRefusal.of(
          Metadata.REPLICAS, Errno.EPERM, "only files and directories can have it");
    }
    return attributes;
  }
}
