package io.regionfs.replication;

import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stops another host's change whose connection has ended while it waited for its turn. The locks of
 * that host may have passed on, and it would overwrite what their next holder writes.
 */
public final class CallerFence {
  private static final ThreadLocal<@Nullable BooleanSupplier> FENCED = new ThreadLocal<>();

  private CallerFence() {}

  public static <T> T during(BooleanSupplier fenced, Supplier<T> call) {
    FENCED.set(fenced);
    try {
      return call.get();
    } finally {
      FENCED.remove();
    }
  }

  /** To be called after the last wait, before anything is changed. */
  static void check() {
    BooleanSupplier fenced = FENCED.get();
    if (fenced != null && fenced.getAsBoolean()) {
      throw new FsException(Errno.EAGAIN, "the caller's connection has ended");
    }
  }
}
