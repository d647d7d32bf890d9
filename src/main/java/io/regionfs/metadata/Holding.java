package io.regionfs.metadata;

import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.FileType;
import io.regionfs.proto.FileRights;

/**
 * What this node holds of a file. The leader grants all of it as one lease, and one recall ends it.
 *
 * @param file what the service has of the file. While it is {@linkplain Attributes#atHome at home},
 *     size and times come from there
 * @param othersWrite whether another host may change the bytes, so that pages must not be cached
 * @param mayCloseLate false if a quota or a seal depends on the close
 */
public record Holding(Attributes file, boolean othersWrite, Logged logged, boolean mayCloseLate) {

  /** What the log has of this node and the file. */
  public enum Logged {
    UNKNOWN,
    NOTHING,
    OPEN,
    WRITE_SESSION
  }

  public Holding {
    assert file.atHome() || (!othersWrite && logged != Logged.WRITE_SESSION)
        : "file " + file.inode() + " is written, but its size would be cached";
  }

  public static Holding of(Attributes file, FileRights rights) {
    Logged logged =
        switch (rights.getLogged()) {
          case LOGGED_NOTHING -> Logged.NOTHING;
          case LOGGED_OPEN -> Logged.OPEN;
          case LOGGED_WRITE_SESSION -> Logged.WRITE_SESSION;
          case LOGGED_UNKNOWN, UNRECOGNIZED -> Logged.UNKNOWN;
        };
    return new Holding(file, rights.getOthersWrite(), logged, rights.getMayCloseLate());
  }

  public Holding with(Attributes newer) {
    return new Holding(newer, othersWrite, logged, mayCloseLate);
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
