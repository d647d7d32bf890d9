package io.regionfs.metadata.server.log;

/** The command was not appended, because the disk or the heap has no room for it now. */
public final class LogFullException extends RuntimeException {
  public LogFullException(String detail) {
    super(detail);
  }
}
