package io.regionfs.memory.parts;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import java.util.function.Supplier;

/** Tells {@link Retry} which part of a file has failed. It never leaves this package. */
final class PartFailure extends RuntimeException {
  private final int part;
  private final FsException failure;
  private final boolean withoutEffect;

  PartFailure(int part, FsException failure) {
    this(part, failure, false);
  }

  private PartFailure(int part, FsException failure, boolean withoutEffect) {
    super(null, failure, false, false);
    this.part = part;
    this.failure = failure;
    this.withoutEffect = withoutEffect;
  }

  /** Carries out an operation on a part. An interrupt is no failure of the part. */
  static <T> T at(int part, Supplier<T> operation) {
    try {
      return operation.get();
    } catch (FsException e) {
      throw e.errno() == Errno.EINTR ? e : new PartFailure(part, e);
    }
  }

  /** The same failure, of an operation that has sent nothing that could change the file. */
  PartFailure withoutEffect() {
    return new PartFailure(part, failure, true);
  }

  boolean isWithoutEffect() {
    return withoutEffect;
  }

  int part() {
    return part;
  }

  FsException failure() {
    return failure;
  }
}
