package io.regionfs.base.model;

/** A request named another version of a file's layout than the current one. The errno is ESTALE. */
public final class StaleLayoutException extends FsException {
  private final transient Layout current;

  public StaleLayoutException(String detail, Layout current) {
    super(Errno.ESTALE, detail);
    this.current = current;
  }

  /** The layout that the file had when the request was refused. */
  public Layout current() {
    return current;
  }
}
