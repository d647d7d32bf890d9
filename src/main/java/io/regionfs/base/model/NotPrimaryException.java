package io.regionfs.base.model;

/**
 * A host was asked for a part of a file that it does not serve. The operation has changed nothing
 * there. The caller reads the file's layout again: a newer one names the part's primary. If the
 * layout has the same version as before the call, the primary has lost the part.
 *
 * <p>The error number is EIO, which is what older nodes expect, and what a program gets for a lost
 * part.
 */
public final class NotPrimaryException extends FsException {
  /** The host has never had the part, has lost it, or has forgotten when it gave it up. */
  public static final long UNKNOWN = -1;

  private final InodeId inode;
  private final long version;
  private final boolean onArrival;

  public NotPrimaryException(InodeId inode, long version) {
    this(inode, version, false);
  }

  public NotPrimaryException(InodeId inode, long version, boolean onArrival) {
    this(
        version == UNKNOWN
            ? "region " + inode + " is lost: its home does not have it"
            : "region " + inode + " is at another host since version " + version + " of its layout",
        inode,
        version,
        onArrival);
  }

  private NotPrimaryException(String detail, InodeId inode, long version, boolean onArrival) {
    super(Errno.EIO, detail);
    this.inode = inode;
    this.version = version;
    this.onArrival = onArrival;
  }

  /**
   * Whether the part had left before the operation's first attempt began there. Otherwise that may
   * have reached the backups, or have moved with the part.
   */
  public boolean isOnArrival() {
    return onArrival;
  }

  /** The same refusal with another {@link #isOnArrival}. */
  public NotPrimaryException onArrival(boolean known) {
    return new NotPrimaryException(inode, version, known);
  }

  /** The same refusal for a program, once it is certain that this host has lost the part. */
  public NotPrimaryException lostAt(String host) {
    return new NotPrimaryException(
        "file " + inode + " is lost: " + host + " does not have its bytes",
        inode,
        version,
        onArrival);
  }

  public InodeId inode() {
    return inode;
  }

  /** The version of the layout that took the part from the host, or {@link #UNKNOWN}. */
  public long version() {
    return version;
  }
}
