package io.regionfs.bucket;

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
    OTHER
  }

  private final Kind kind;

  public BucketException(Kind kind, String message) {
    this(kind, message, null);
  }

  BucketException(Kind kind, String message, @Nullable Throwable cause) {
    super(message.replaceAll("\\p{Cntrl}+", " "), cause);
    this.kind = kind;
  }

  public Kind kind() {
    return kind;
  }

  @Override
  public String getMessage() {
    return String.valueOf(super.getMessage());
  }
}
