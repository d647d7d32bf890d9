package io.regionfs.net.verbs;

import java.io.IOException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Divides the memory that a process may register with one device. The kernel refuses whatever
 * registration happens to cross the limit, so each use that grows with the load stays within a
 * share, and has a slower way beyond it. Safe for use by many threads.
 *
 * <pre>
 * share           use                                        beyond it
 * 1/2 less 8 MiB  exposures of files                         keys are lent for one transfer
 * 1/16            buffers that stay registered               a buffer takes turns
 *                 and rings of other hosts' journals         the service commits their changes
 * 1/8             buffers during their turn                  the transfer waits
 * 1/16            staging for other hosts' writes            the writer waits
 * 1/16            payloads of calls                          they travel in messages
 * the rest        connections, slots and other tables
 * </pre>
 */
public final class MemlockBudget {
  public static final MemlockBudget UNLIMITED = new MemlockBudget(Long.MAX_VALUE);

  private static final long MIB = 1 << 20;

  /** The first 4 MiB of slots, and the connections to the metadata service. */
  private static final long BASE_BYTES = 7 * MIB;

  /**
   * A connection for calls takes 1 MiB. Files and caches each have one to a host and one from it,
   * and a replica in this process has three from it.
   */
  private static final long HOST_BYTES = 7 * MIB;

  /**
   * So long a turn waits for other memory to be deregistered, if the rest has outgrown its share.
   */
  private static final long REFUSED_NANOS = TimeUnit.SECONDS.toNanos(30);

  private static final long PAUSE_MILLIS = 20;

  /** Registers memory. */
  public interface Registering {
    RegisteredMemory register() throws IOException;
  }

  private final long limitBytes;
  private final AtomicLong keptBytes = new AtomicLong();

  /** Counts KiB. */
  private final Semaphore turns;

  /**
   * @param limitBytes Long.MAX_VALUE: no limit
   */
  public MemlockBudget(long limitBytes) {
    this.limitBytes = limitBytes;
    this.turns = new Semaphore(permitsFor(Long.MAX_VALUE), true);
  }

  public boolean isLimited() {
    return limitBytes != Long.MAX_VALUE;
  }

  public long exposureBytes() {
    return Math.max(limitBytes / 4, limitBytes / 2 - 8 * MIB);
  }

  public long bufferBytes() {
    return limitBytes / 16;
  }

  public long bounceBytes() {
    return limitBytes / 16;
  }

  public long payloadBytes() {
    return limitBytes / 16;
  }

  /**
   * Whether the rest suffices for the connections of a cluster.
   *
   * @param onDemand whether exposures are not locked
   */
  public boolean sufficesFor(int hosts, boolean onDemand) {
    long rest = limitBytes / 16 * 11 - (onDemand ? 0 : exposureBytes());
    return rest >= BASE_BYTES + hosts * HOST_BYTES;
  }

  /** Whether a host may get more connections than it needs, for speed. */
  public boolean allowsSpareConnections() {
    return limitBytes >= 1L << 32;
  }

  /** Counts memory that is to stay registered, if there is room. {@link #release} follows. */
  public boolean tryKeep(long bytes) {
    if (isLimited() && keptBytes.addAndGet(bytes) > bufferBytes()) {
      release(bytes);
      return false;
    }
    return true;
  }

  public void release(long bytes) {
    if (isLimited()) {
      keptBytes.addAndGet(-bytes);
    }
  }

  /**
   * Waits until this memory may be registered for one transfer, and registers it. The wait ends,
   * because the holder of a turn waits for nothing but its device, and that with a deadline. {@link
   * #endTurn} follows, unless this method fails.
   */
  public RegisteredMemory awaitTurn(long bytes, Registering memory)
      throws IOException, InterruptedException {
    if (!isLimited()) {
      return memory.register();
    }
    long end = System.nanoTime() + REFUSED_NANOS;
    while (true) {
      turns.acquire(permitsFor(bytes));
      try {
        return memory.register();
      } catch (IOException | RuntimeException e) {
        endTurn(bytes);
        if (e instanceof RuntimeException || System.nanoTime() - end > 0) {
          throw e;
        }
      }
      TimeUnit.MILLISECONDS.sleep(PAUSE_MILLIS);
    }
  }

  public void endTurn(long bytes) {
    if (isLimited()) {
      turns.release(permitsFor(bytes));
    }
  }

  /** A transfer that is larger than the share has the whole share. */
  private int permitsFor(long bytes) {
    return (int) Math.min(Integer.MAX_VALUE, (Math.min(bytes, limitBytes / 8) + 1023) >> 10);
  }
}
