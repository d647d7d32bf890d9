package io.regionfs.net.s3;

import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** A request to a bucket has failed. The message is one line with the cause and the remedy. */
public final class BucketException extends IOException {
  /** What a caller may have to tell apart. */
  public enum Kind {
    /** The bucket has no such object or upload. */
    MISSING,
    /** The object is not of the version that the request requires. */
    CHANGED,
    /** The keys are missing, wrong or expired. */
    BAD_KEYS,
    /** The keys do not permit the request. */
    DENIED,
    /** Retries have not helped, but a later one may. A change may have been made. */
    UNAVAILABLE,
    /** The same, because this host gets no connection to the server. */
    UNREACHABLE,
    /** The server does not implement the request or one of its headers. */
    UNSUPPORTED,
    OTHER;

    public boolean isTransient() {
      return this == UNAVAILABLE || this == UNREACHABLE;
    }
  }

  private final Kind kind;
  private final boolean doubtful;

  public BucketException(Kind kind, String message) {
    this(kind, message, null);
  }

  BucketException(Kind kind, String message, @Nullable Throwable cause) {
    this(kind, message, cause, false);
  }

  BucketException(Kind kind, String message, @Nullable Throwable cause, boolean doubtful) {
    super(message.replaceAll("\\p{Cntrl}+", " "), cause);
    this.kind = kind;
    this.doubtful = doubtful;
  }

  static BucketException doubtful(String message) {
    return new BucketException(Kind.OTHER, message, null, true);
  }

  /** Whether only a repetition can tell if the failure is final. */
  boolean isDoubtful() {
    return doubtful;
  }

  public Kind kind() {
    return kind;
  }

  @Override
  public String getMessage() {
    return String.valueOf(super.getMessage());
  }
}
