package io.regionfs.metadata;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.proto.FileRights;

/**
 * What this node may cache and do under its lease of one file. The leader grants all of it as one
 * lease, and one recall ends it.
 *
 * @param file what the service has of the file. While it is {@linkplain Attributes#atHome at home},
 *     size and times come from there
 * @param othersWrite whether another host may change the bytes, so that pages must not be cached
 * @param mayCloseLate false if a quota or a seal depends on the close
 */
public record FileLease(Attributes file, boolean othersWrite, Logged logged, boolean mayCloseLate) {

  /** What the log has of this node and the file. */
  public enum Logged {
    UNKNOWN,
    NOTHING,
    OPEN,
    WRITE_SESSION
  }

  public FileLease {
    assert file.atHome() || (!othersWrite && logged != Logged.WRITE_SESSION)
        : "file " + file.inode() + " is written, but its size would be cached";
  }

  public static FileLease of(Attributes file, FileRights rights) {
    Logged logged =
        switch (rights.getLogged()) {
          case LOGGED_NOTHING -> Logged.NOTHING;
          case LOGGED_OPEN -> Logged.OPEN;
          case LOGGED_WRITE_SESSION -> Logged.WRITE_SESSION;
          case LOGGED_UNKNOWN, UNRECOGNIZED -> Logged.UNKNOWN;
        };
    return new FileLease(file, rights.getOthersWrite(), logged, rights.getMayCloseLate());
  }

  public FileLease with(Attributes newer) {
    return new FileLease(newer, othersWrite, logged, mayCloseLate);
  }

  /** A file without a name ends with its last logged close, which recalls nothing first. */
  public boolean allowsOpen() {
    return file.type() == FileType.FILE && file.links() > 0;
  }

  /** Whether the write session may outlast its last descriptor, and serve the next open. */
  public boolean keepsSession() {
    return logged == Logged.WRITE_SESSION && mayCloseLate && allowsOpen();
  }
}
