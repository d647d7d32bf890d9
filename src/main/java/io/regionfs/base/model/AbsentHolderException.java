package io.regionfs.base.model;

/** EIO: a call needs an inode that is delegated to a host whose lease has ended. */
public class AbsentHolderException extends FsException {
  private final String host;

  public AbsentHolderException(String detail, String host) {
    super(Errno.EIO, detail);
    this.host = host;
  }

  public String host() {
    return host;
  }
}
