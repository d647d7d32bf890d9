package io.regionfs.metadata.state.records;

import io.regionfs.proto.QuotaUse;
import io.regionfs.proto.SetQuota;

/**
 * What one directory or user may have, and what counts for it. A directory's quota covers
 * everything below the directory, but not the directory itself.
 */
public final class Quota {
  /** 0 if this is the quota of a user. */
  public final long directory;

  /** 0 if this is the quota of a directory. */
  public final int user;

  /** 0: any number. */
  public long maxInodes;

  /** 0: any number. */
  public long maxBytes;

  public long inodes;
  public long bytes;

  /** The next directory above that has a quota; 0: none. */
  public long above;

  private Quota(long directory, int user) {
    this.directory = directory;
    this.user = user;
  }

  static Quota ofDirectory(long directory) {
    return new Quota(directory, 0);
  }

  public static Quota ofUser(int user) {
    return new Quota(0, user);
  }

  public Quota(QuotaUse record) {
    this(record.getDirectory(), record.getUser());
    maxInodes = record.getMaxInodes();
    maxBytes = record.getMaxBytes();
    inodes = record.getInodes();
    bytes = record.getBytes();
    above = record.getAbove();
  }

  public void change(SetQuota set) {
    if (set.hasMaxInodes()) {
      maxInodes = set.getMaxInodes();
    }
    if (set.hasMaxBytes()) {
      maxBytes = set.getMaxBytes();
    }
  }

  void removeLimits() {
    maxInodes = 0;
    maxBytes = 0;
  }

  /**
   * Whether there is any limit. Without one, a quota exists only as long as something counts for it
   * that has no name any more.
   */
  public boolean isLimited() {
    return maxInodes != 0 || maxBytes != 0;
  }

  public void count(Use use, int sign) {
    inodes += sign * use.inodes();
    bytes += sign * use.bytes();
  }

  public Use use() {
    return new Use(inodes, bytes);
  }

  /** How much more the limits allow; negative if they are exceeded. */
  Use left() {
    return new Use(
        maxInodes == 0 ? Use.ANY.inodes() : maxInodes - inodes,
        maxBytes == 0 ? Use.ANY.bytes() : maxBytes - bytes);
  }

  String explain() {
    return (directory == 0 ? "user " + user : "directory " + directory)
        + " has "
        + inodes
        + (maxInodes == 0 ? "" : " of " + maxInodes)
        + " files, "
        + bytes
        + (maxBytes == 0 ? "" : " of " + maxBytes)
        + " bytes";
  }

  void addTo(Fingerprint print) {
    print.add(directory).add(user).add(above);
    print.add(maxInodes).add(inodes).add(maxBytes).add(bytes);
  }

  public QuotaUse record() {
    return QuotaUse.newBuilder()
        .setDirectory(directory)
        .setUser(user)
        .setMaxInodes(maxInodes)
        .setInodes(inodes)
        .setMaxBytes(maxBytes)
        .setBytes(bytes)
        .setAbove(above)
        .build();
  }

  /** A number of inodes, and of bytes that their homes may use for them. */
  public record Use(long inodes, long bytes) {
    public static final Use NONE = new Use(0, 0);
    public static final Use ONE_INODE = new Use(1, 0);

    /** The room where there is no limit. */
    static final Use ANY = new Use(Long.MAX_VALUE, Long.MAX_VALUE);

    /** Whether so much room is enough. What needs no room fits always. */
    public boolean fitsInto(Use room) {
      return (inodes <= 0 || inodes <= room.inodes) && (bytes <= 0 || bytes <= room.bytes);
    }

    public Use min(Use other) {
      return new Use(Math.min(inodes, other.inodes), Math.min(bytes, other.bytes));
    }

    public Use plus(Use other) {
      return new Use(inodes + other.inodes, bytes + other.bytes);
    }

    public Use minus(Use other) {
      return new Use(inodes - other.inodes, bytes - other.bytes);
    }
  }
}
