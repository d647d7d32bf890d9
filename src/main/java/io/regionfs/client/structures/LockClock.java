package io.regionfs.client.structures;

import java.security.SecureRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Time and numbers for {@link WordLock}. */
public interface LockClock {
  long nanoTime();

  void pause(long nanos);

  /** A number that no program has made before; not 0. */
  long newToken();

  /** The clock of this host. */
  static LockClock system() {
    AtomicLong next = new AtomicLong(new SecureRandom().nextLong());
    return new LockClock() {
      @Override
      public long nanoTime() {
        return System.nanoTime();
      }

      @Override
      public void pause(long nanos) {
        LockSupport.parkNanos(nanos);
      }

      @Override
      public long newToken() {
        long token = next.incrementAndGet();
        return token != 0 ? token : next.incrementAndGet();
      }
    };
  }
}
