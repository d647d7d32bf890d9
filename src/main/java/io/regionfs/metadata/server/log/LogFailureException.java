package io.regionfs.metadata.server.log;

/**
 * The outcome of a command or a barrier is unknown. The caller must not get a reply that looks like
 * an outcome; it asks again with the same sequence number.
 */
public final class LogFailureException extends RuntimeException {
  public LogFailureException(Throwable cause) {
    super("the log did not answer: " + reason(cause), cause);
  }

  private static String reason(Throwable cause) {
    String message = cause.getMessage();
    return message == null ? cause.toString() : message;
  }
}
