package io.regionfs.memory.parts;

import io.regionfs.memory.Region;
import io.regionfs.memory.Regions;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/**
 * Regions of a host that dies after a number of steps. A step is an operation on the region of a
 * part. Its turn is given back at once, so that tests need not wait five seconds.
 */
final class DyingWriter {
  private static final Set<String> NO_STEPS =
      Set.of("close", "end", "start", "renew", "sizeWordSeen", "hasMemory", "writesInPiecesOf");

  private final AtomicInteger left = new AtomicInteger(Integer.MAX_VALUE);

  /** Runs in place of the next commit, after its turn has ended. Null: nothing does. */
  volatile @Nullable Runnable insteadOfCommit;

  /** What each step throws after the host's death. */
  static final class Died extends RuntimeException {}

  /** Returns whether the action has ended before the host has died. */
  boolean survives(int steps, Runnable action) {
    left.set(steps);
    try {
      action.run();
      return true;
    } catch (Died e) {
      return false;
    } finally {
      left.set(Integer.MAX_VALUE);
    }
  }

  <T> T wrap(Class<T> type, T real) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (proxy, method, arguments) -> {
              boolean isStep = type != Regions.class && !NO_STEPS.contains(method.getName());
              if (isStep && left.getAndDecrement() <= 0) {
                throw new Died();
              }
              Runnable instead = insteadOfCommit;
              if (instead != null && method.getName().equals("commit")) {
                insteadOfCommit = null;
                ((Region.Turn) real).end(true);
                instead.run();
              }
              try {
                Object result = method.invoke(real, arguments);
                return result instanceof Region region
                    ? wrap(Region.class, region)
                    : result instanceof Region.Turn turn ? wrap(Region.Turn.class, turn) : result;
              } catch (InvocationTargetException e) {
                throw e.getCause();
              }
            }));
  }
}
