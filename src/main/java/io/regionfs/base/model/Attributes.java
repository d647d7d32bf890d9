package io.regionfs.base.model;

import java.time.Instant;

/**
 * What stat(2) shows of an inode, and where its bytes are.
 *
 * @param stat the size of a symlink is the length of its target
 */
public record Attributes(
    Identity identity, Access access, int links, RegionStat stat, Instant atime, Storage storage) {
  /** Up to this size, a sealed file travels as the payload of one call. */
  public static final int SMALL_BYTES = 1 << 20;

  /**
   * @param device of a device: its major and minor number as Linux packs them in 32 bits
   * @param shownNumber st_ino: the inode's number, or that of the first version of a cache's file
   */
  public record Identity(
      InodeId inode,
      FileType type,
      int device,
      long shownNumber,
      Instant btime,
      ShownCtime shownCtime) {}

  /** Where st_ctime comes from. A cache imports in any order, and programs sort by that time. */
  public enum ShownCtime {
    OWN,

    /** The birth time has it. A program's new names in a directory set the modification time. */
    OF_ORIGIN,

    /** For an origin whose change times prove nothing, or are no times. */
    MTIME
  }

  /**
   * @param mode permission bits, 07777, without the type
   * @param capability whether programs get capabilities(7) from this file
   */
  public record Access(int mode, int uid, int gid, boolean capability) {}

  /**
   * @param layout where the bytes of a file are; {@link Layout#NONE} for other types
   * @param atHome whether the home is the authority on the stat. The one here is then that which
   *     was committed last.
   * @param dataVersion changes with the bytes of a file that is not at home; 0: not known
   * @param wordBytes the size of the elements that programs store into a file's mappings; 1 unless
   *     a user has declared it
   * @param lacksStores whether the file has a mark of lost stores that fails its reads
   * @param writesBehind whether a write may return before the file's backups have it
   */
  public record Storage(
      Layout layout,
      Seal seal,
      boolean atHome,
      long dataVersion,
      int wordBytes,
      boolean lacksStores,
      boolean writesBehind) {
    public Storage(Layout layout, Seal seal, boolean atHome, long dataVersion) {
      this(layout, seal, atHome, dataVersion, 1, false, false);
    }

    public Storage(Layout layout, Seal seal, boolean atHome) {
      this(layout, seal, atHome, 0);
    }
  }

  public InodeId inode() {
    return identity.inode();
  }

  public FileType type() {
    return identity.type();
  }

  public int device() {
    return identity.device();
  }

  public long shownNumber() {
    return identity.shownNumber();
  }

  public Instant btime() {
    return identity.btime();
  }

  public int mode() {
    return access.mode();
  }

  public int uid() {
    return access.uid();
  }

  public int gid() {
    return access.gid();
  }

  public boolean capability() {
    return access.capability();
  }

  public long size() {
    return stat.size();
  }

  public long allocatedBytes() {
    return stat.allocatedBytes();
  }

  public Instant mtime() {
    return stat.mtime();
  }

  public Instant ctime() {
    return stat.ctime();
  }

  /** The change time that programs see. */
  public Instant shownCtime() {
    return switch (identity.shownCtime()) {
      case OWN -> ctime();
      case OF_ORIGIN -> mtime().isAfter(btime()) && !mtime().isAfter(ctime()) ? mtime() : btime();
      case MTIME -> mtimeUpToCtime();
    };
  }

  /** A program may have set the modification time to the future. */
  private Instant mtimeUpToCtime() {
    return mtime().isAfter(ctime()) ? ctime() : mtime();
  }

  public Layout layout() {
    return storage.layout();
  }

  public Seal seal() {
    return storage.seal();
  }

  public boolean atHome() {
    return storage.atHome();
  }

  /** The node that has the size of a file; {@link NodeId#NONE} for other types. */
  public NodeId home() {
    return layout().home();
  }

  public boolean isSealed() {
    return seal() == Seal.SEALED;
  }

  /** See {@link #SMALL_BYTES}. */
  public boolean isSmall() {
    return size() <= SMALL_BYTES;
  }

  /** Whether it is a file of a cache: it is sealed, and has an origin instead of a home. */
  public boolean hasOrigin() {
    return isSealed() && home().equals(NodeId.NONE);
  }

  public Attributes withLinks(int count) {
    return new Attributes(identity, access, count, stat, atime, storage);
  }

  public Attributes withAtime(Instant time) {
    return new Attributes(identity, access, links, stat, time, storage);
  }

  /**
   * The same inode with the size, memory and times from its home. The ctime is the later one of
   * both, unless the one here is far in the future: then a wrong clock gave it.
   */
  public Attributes with(RegionStat home) {
    RegionStat merged =
        home.ctime().isAfter(ctime()) || ChangeTimes.isFarAhead(ctime())
            ? home
            : new RegionStat(home.size(), home.allocatedBytes(), home.mtime(), ctime());
    return new Attributes(identity, access, links, merged, atime, storage);
  }
}
