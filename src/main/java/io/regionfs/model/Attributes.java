package io.regionfs.model;

import java.time.Instant;

/**
 * What stat(2) shows of an inode, and where its bytes are.
 *
 * @param mode permission bits, 07777, without the type
 * @param size bytes; of a symlink the length of its target
 * @param allocatedBytes memory that the region holds; st_blocks is this in units of 512
 * @param atHome whether the home is the authority on size, mtime, ctime and allocatedBytes. The
 *     values here are then those that were committed last.
 * @param capability whether programs get capabilities(7) from this file
 * @param device of a device: its major and minor number as Linux packs them in 32 bits
 * @param layout where the bytes of a file are; {@link Layout#NONE} for other types
 * @param shownNumber st_ino: the inode's number, or that of the first version of a cache's file
 */
public record Attributes(
    InodeId inode,
    FileType type,
    int mode,
    int uid,
    int gid,
    int links,
    long size,
    long allocatedBytes,
    Instant atime,
    Instant mtime,
    Instant ctime,
    Instant btime,
    boolean atHome,
    boolean capability,
    int device,
    Layout layout,
    Seal seal,
    long shownNumber) {
  /** For an inode that is no device, and has at most one host. */
  public Attributes(
      InodeId inode,
      FileType type,
      int mode,
      int uid,
      int gid,
      int links,
      long size,
      long allocatedBytes,
      Instant atime,
      Instant mtime,
      Instant ctime,
      Instant btime,
      NodeId home,
      boolean atHome,
      boolean capability) {
    this(
        inode,
        type,
        mode,
        uid,
        gid,
        links,
        size,
        allocatedBytes,
        atime,
        mtime,
        ctime,
        btime,
        atHome,
        capability,
        0,
        Layout.plain(home),
        Seal.NONE,
        inode.value());
  }

  /** The node that has the size of a file; {@link NodeId#NONE} for other types. */
  public NodeId home() {
    return layout.home();
  }

  public boolean isSealed() {
    return seal == Seal.SEALED;
  }

  /** Whether it is a file of a cache: it is sealed, and has an origin instead of a home. */
  public boolean hasOrigin() {
    return isSealed() && home().equals(NodeId.NONE);
  }

  /** Whether the node is the primary of a part of the file. */
  public boolean isAt(NodeId node) {
    return layout.roleOf(node) == ReplicaSet.Role.PRIMARY;
  }

  public Attributes withAtime(Instant time) {
    return new Attributes(
        inode,
        type,
        mode,
        uid,
        gid,
        links,
        size,
        allocatedBytes,
        time,
        mtime,
        ctime,
        btime,
        atHome,
        capability,
        device,
        layout,
        seal,
        shownNumber);
  }

  /**
   * The same inode with the size, memory and times from its home. The ctime is the later one of
   * both, unless the one here is far in the future: then a wrong clock gave it.
   */
  public Attributes with(RegionStat stat) {
    Instant changed =
        stat.ctime().isAfter(ctime) || ChangeTimes.isFarAhead(ctime) ? stat.ctime() : ctime;
    return new Attributes(
        inode,
        type,
        mode,
        uid,
        gid,
        links,
        stat.size(),
        stat.allocatedBytes(),
        atime,
        stat.mtime(),
        changed,
        btime,
        atHome,
        capability,
        device,
        layout,
        seal,
        shownNumber);
  }
}
