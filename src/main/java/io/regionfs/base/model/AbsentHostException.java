package io.regionfs.base.model;

/** The EIO for a call to a host that had no lease when this node last heard of it. */
public final class AbsentHostException extends FsException {
  public AbsentHostException(String host, Exception lastFailure) {
    super(Errno.EIO, host + " is not alive", lastFailure);
  }
}
