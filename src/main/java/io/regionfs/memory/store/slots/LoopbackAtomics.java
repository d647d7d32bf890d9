package io.regionfs.memory.store.slots;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Backoff;
import io.regionfs.base.threads.Environment;
import io.regionfs.memory.MappedBuffer;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.Lock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Swaps words of this host's memory with its device, over a connection of this host to itself. This
 * is for words that other hosts swap too, if the atomics of the device do not agree with those of
 * the processor.
 *
 * <p>The connection is made at the first swap. If it is lost during a swap, it is made again. The
 * word then shows whether the swap took place, and if not, the swap is repeated.
 *
 * <p>Callers hold a region's lock during a swap. This causes no deadlock:
 *
 * <ul>
 *   <li>The device works without this process.
 *   <li>The listener's thread takes no lock of a region.
 *   <li>Every wait has a time limit.
 * </ul>
 */
public final class LoopbackAtomics implements CompareAndSwap, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LoopbackAtomics.class);

  /** Most swaps at the same time. */
  private static final int PLACES = 32;

  private static final Duration ATTEMPT = Duration.ofSeconds(2);
  private static final Duration PATIENCE = Duration.ofSeconds(10);
  private static final Backoff BACKOFF = Backoff.ofMillis(1, 200);

  /** The batch of one swap, and where the old value goes. */
  private record Place(Batch batch, long address, int key) {}

  private final Environment environment;
  private final Fabric fabric;
  private final InetSocketAddress self;
  private final long patienceNanos;
  private final Lock connecting;
  private final Lock places;
  private final Condition placeFreed;

  @GuardedBy("places")
  private final Deque<Place> free = new ArrayDeque<>();

  private volatile @Nullable Connection current;
  private volatile boolean closed;

  @GuardedBy("connecting")
  private @Nullable MappedBuffer oldValues;

  /**
   * @param fabric the caller closes it
   * @param self the address at which the fabric listens
   */
  public LoopbackAtomics(Environment environment, Fabric fabric, InetSocketAddress self) {
    this(environment, fabric, self, PATIENCE);
  }

  LoopbackAtomics(
      Environment environment, Fabric fabric, InetSocketAddress self, Duration patience) {
    this.environment = environment;
    this.connecting = environment.newLock();
    this.places = environment.newLock();
    this.placeFreed = places.newCondition();
    this.fabric = fabric;
    this.self = self;
    this.patienceNanos = patience.toNanos();
  }

  @Override
  public void swap(Word word, long expected, long value) {
    long until = environment.nanos() + patienceNanos;
    int failures = 0;
    // An interrupt during a swap would close the connection, which all swaps share.
    boolean interrupted = Thread.interrupted();
    try {
      do {
        try {
          if (failures > 0) {
            environment.sleep(BACKOFF.pause(failures));
          }
          var _ = swapOnce(word, expected, value);
          return;
        } catch (TransferException e) {
          LOG.debug("A swap over the connection to this host itself failed", e);
          if (closed || until - environment.nanos() < 0) {
            throw new FsException(
                Errno.EIO, "this host's RDMA device does not swap words: " + e.getMessage(), e);
          }
        } catch (InterruptedException e) {
          interrupted = true;
        }
        failures++;
      } while (RawMemory.getLongVolatile(word.address()) == expected);
    } finally {
      if (interrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  /**
   * Replaces a word if it has the expected value, and returns the old one.
   *
   * @throws FsException ECONNRESET if the word may have been replaced or not
   */
  public long exchange(Word word, long expected, long value) {
    try {
      return swapOnce(word, expected, value);
    } catch (TransferException e) {
      throw new FsException(
          Errno.ECONNRESET, "this host's RDMA device failed to swap a word: " + e.getMessage(), e);
    } catch (InterruptedException e) {
      throw new FsException(Errno.ECONNRESET, "interrupted while a word was swapped", e);
    }
  }

  private long swapOnce(Word word, long expected, long value)
      throws TransferException, InterruptedException {
    Connection connection = connection();
    Place place = takePlace();
    try {
      place.batch.clear();
      place.batch.compareAndSwap(
          place.address, place.key, word.remoteAddress(), word.remoteKey(), expected, value);
      connection.execute(place.batch, ATTEMPT);
      return RawMemory.getLong(place.address);
    } finally {
      giveBack(place);
    }
  }

  private Place takePlace() throws TransferException, InterruptedException {
    places.lock();
    try {
      for (long left = ATTEMPT.toNanos(); free.isEmpty(); left = placeFreed.awaitNanos(left)) {
        if (left <= 0) {
          throw new TransferException(Reason.TIMED_OUT, PLACES + " swaps are under way");
        }
      }
      return free.remove();
    } finally {
      places.unlock();
    }
  }

  private void giveBack(Place place) {
    places.lock();
    try {
      free.add(place);
      placeFreed.signal();
    } finally {
      places.unlock();
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // closed when lost, or by close
  private Connection connection() throws TransferException, InterruptedException {
    Connection open = current;
    if (open != null && open.isOpen()) {
      return open;
    }
    if (!connecting.tryLock(ATTEMPT.toNanos(), TimeUnit.NANOSECONDS)) {
      throw new TransferException(Reason.TIMED_OUT, "others still connect to " + self);
    }
    try {
      open = current;
      if (open != null && open.isOpen()) {
        return open;
      }
      if (closed) {
        throw new TransferException(Reason.DISCONNECTED, "the home is shutting down");
      }
      if (open != null) {
        LOG.warn("The connection of this host to itself at {} was lost: connecting again", self);
        open.close();
        current = null;
      }
      Connection made = fabric.connect(self, ATTEMPT);
      current = made;
      if (oldValues == null) {
        makePlaces(made);
      }
      return made;
    } finally {
      connecting.unlock();
    }
  }

  @GuardedBy("connecting")
  @SuppressWarnings("MustBeClosedChecker") // closed by close
  private void makePlaces(Connection connection) {
    MappedBuffer buffer = MappedBuffer.make(fabric, PLACES * Long.BYTES);
    oldValues = buffer;
    for (int i = 0; i < PLACES; i++) {
      long address = buffer.address() + (long) i * Long.BYTES;
      giveBack(new Place(connection.newBatch(), address, buffer.key()));
    }
  }

  /** To be called after the last swap. */
  @Override
  public void close() {
    closed = true;
    connecting.lock();
    try {
      Connection open = current;
      if (open != null) {
        open.close();
      }
      MappedBuffer buffer = oldValues;
      if (buffer != null) {

        buffer.close();
      }
    } finally {
      connecting.unlock();
    }
  }
}
