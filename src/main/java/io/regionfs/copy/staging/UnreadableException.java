package io.regionfs.copy.staging;

import io.regionfs.base.posix.SystemCallException;
import java.io.IOException;

/** The source of a copy has failed. All other failures are those of the sink. */
final class UnreadableException extends IOException {
  private static final long serialVersionUID = 1;

  private final String name;
  private final SystemCallException failure;

  UnreadableException(String name, SystemCallException failure) {
    super(failure.getMessage(), failure);
    this.name = name;
    this.failure = failure;
  }

  String name() {
    return name;
  }

  SystemCallException failure() {
    return failure;
  }
}
