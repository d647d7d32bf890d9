package io.regionfs.store;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.data.MappedBuffer;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.Memory;
import io.regionfs.verbs.Batch;
import io.regionfs.verbs.Connection;
import io.regionfs.verbs.Fabric;
import io.regionfs.verbs.TransferException;
import io.regionfs.verbs.TransferException.Reason;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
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
final class LoopbackAtomics implements CompareAndSwap, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LoopbackAtomics.class);

  /** Most swaps at the same time. */
  private static final int PLACES = 32;

  private static final Duration ATTEMPT = Duration.ofSeconds(2);
  private static final Duration PATIENCE = Duration.ofSeconds(10);
  private static final long FIRST_PAUSE_MILLIS = 1;
  private static final long LONGEST_PAUSE_MILLIS = 200;

  /** The batch of one swap, and where the old value goes. */
  private record Place(Batch batch, long address, int key) {}

  private final Fabric fabric;
  private final InetSocketAddress self;
  private final long patienceNanos;
  private final ArrayBlockingQueue<Place> free = new ArrayBlockingQueue<>(PLACES);
  private final ReentrantLock connecting = new ReentrantLock();
  private volatile @Nullable Connection current;
  private volatile boolean closed;

  @GuardedBy("connecting")
  private @Nullable MappedBuffer oldValues;

  /**
   * @param fabric the caller closes it
   * @param self the address at which the fabric listens
   */
  LoopbackAtomics(Fabric fabric, InetSocketAddress self) {
    this(fabric, self, PATIENCE);
  }

  LoopbackAtomics(Fabric fabric, InetSocketAddress self, Duration patience) {
    this.fabric = fabric;
    this.self = self;
    this.patienceNanos = patience.toNanos();
  }

  @Override
  public void swap(Word word, long expected, long value) {
    long until = System.nanoTime() + patienceNanos;
    long pauseMillis = 0;
    // An interrupt during a swap would close the connection, which all swaps share.
    boolean interrupted = Thread.interrupted();
    try {
      do {
        try {
          TimeUnit.MILLISECONDS.sleep(pauseMillis);
          long unused = swapOnce(word, expected, value);
          return;
        } catch (TransferException e) {
          LOG.debug("A swap over the connection to this host itself failed", e);
          if (closed || until - System.nanoTime() < 0) {
            throw new FsException(
                Errno.EIO, "this host's RDMA device does not swap words: " + e.getMessage(), e);
          }
        } catch (InterruptedException e) {
          interrupted = true;
        }
        pauseMillis = Math.min(Math.max(FIRST_PAUSE_MILLIS, 2 * pauseMillis), LONGEST_PAUSE_MILLIS);
      } while (Memory.getLongVolatile(word.address()) == expected);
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
  long exchange(Word word, long expected, long value) {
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
    Place place = free.poll(ATTEMPT.toNanos(), TimeUnit.NANOSECONDS);
    if (place == null) {
      throw new TransferException(Reason.TIMED_OUT, PLACES + " swaps are under way");
    }
    try {
      place.batch.clear();
      place.batch.compareAndSwap(
          place.address, place.key, word.remoteAddress(), word.remoteKey(), expected, value);
      connection.execute(place.batch, ATTEMPT);
      return Memory.getLong(place.address);
    } finally {
      free.add(place);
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
      free.add(new Place(connection.newBatch(), address, buffer.key()));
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
        free.clear();
        buffer.close();
      }
    } finally {
      connecting.unlock();
    }
  }
}
