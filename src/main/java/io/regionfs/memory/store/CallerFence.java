package io.regionfs.memory.store;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.memory.AttemptGuard;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Stops a change that has waited at its home, for its turn or for a quota, if its caller's locks
 * may have passed on. It would overwrite what their next holder writes. Another host's change is
 * stopped by the end of its connection, and a change of this host by its {@link AttemptGuard}.
 */
public final class CallerFence {
  private static final ScopedValue<BooleanSupplier> FENCED = ScopedValue.newInstance();

  private CallerFence() {}

  public static <T> T during(BooleanSupplier fenced, Supplier<T> call) {
    return ScopedValue.where(FENCED, fenced).call(call::get);
  }

  /**
   * Tells any thread whether the connection of this thread's caller has ended. Null: it has none.
   */
  public static @Nullable BooleanSupplier current() {
    return FENCED.isBound() ? FENCED.get() : null;
  }

  /** To be called after the last wait, before anything is changed. */
  public static void check() {
    AttemptGuard.check();
    BooleanSupplier fenced = current();
    if (fenced != null && fenced.getAsBoolean()) {
      throw new FsException(Errno.EAGAIN, "the caller's connection has ended");
    }
  }
}
