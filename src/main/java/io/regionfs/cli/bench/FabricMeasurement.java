package io.regionfs.cli.bench;

import com.google.errorprone.annotations.MustBeClosed;
import io.regionfs.base.model.SocketAddressText;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.verbs.Access;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import io.regionfs.net.verbs.RegisteredMemory;
import io.regionfs.net.verbs.TransferException;
import io.regionfs.net.verbs.TransferException.Reason;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * Measures one-sided operations on memory that a peer lends for this purpose. This shows what the
 * fabric can do without a filesystem. Operations at the same time are made by several threads on
 * one connection, as in a mount.
 */
final class FabricMeasurement implements AutoCloseable {
  private static final Duration DEADLINE = Duration.ofSeconds(5);
  private static final int ANONYMOUS = LibC.MAP_PRIVATE | LibC.MAP_ANONYMOUS;
  private static final int READ_WRITE = LibC.PROT_READ | LibC.PROT_WRITE;

  private final Connection connection;
  private final RegisteredMemory local;
  private final Target target;
  private final Job job;

  private FabricMeasurement(Connection connection, RegisteredMemory local, Target target, Job job) {
    this.connection = connection;
    this.local = local;
    this.target = target;
    this.job = job;
  }

  /**
   * The address and key of the lent memory, which the measuring host needs. The text form is
   * IP:PORT/ADDRESS/KEY/LENGTH, in hexadecimal.
   */
  record Target(InetSocketAddress peer, long address, int key, long length) {
    static Target parse(String text) {
      String[] parts = text.split("/", -1);
      int colon = parts[0].lastIndexOf(':');
      if (parts.length != 4 || colon < 0) {
        throw new IllegalArgumentException(
            "not a target: \"" + text + "\"; take the line that `fabric serve` prints");
      }
      return new Target(
          new InetSocketAddress(
              parts[0].substring(0, colon), Integer.parseInt(parts[0].substring(colon + 1))),
          Long.parseUnsignedLong(parts[1], 16),
          Integer.parseUnsignedInt(parts[2], 16),
          Long.parseUnsignedLong(parts[3], 16));
    }

    @Override
    public String toString() {
      return String.format(
          Locale.ROOT, "%s/%x/%x/%x", SocketAddressText.of(peer), address, key, length);
    }
  }

  /** Microseconds per operation and bytes per second. */
  record Figures(
      String operation,
      int bytes,
      int count,
      int outstanding,
      double p50Micros,
      double p99Micros,
      double megabytesPerSecond) {}

  /**
   * What to measure.
   *
   * @param bytes the size of each operation
   * @param count the number of operations
   * @param outstanding how many operations run at the same time
   */
  record Job(boolean write, int bytes, int count, int outstanding) {}

  /** Connects, and warms up with as many operations as the job has, but at most 20,000. */
  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the method itself closes everything if it fails
  static FabricMeasurement start(Fabric fabric, Target target, Job job)
      throws IOException, TransferException, InterruptedException {
    if (job.bytes > target.length()) {
      throw new IllegalArgumentException("the peer lends only " + target.length() + " bytes");
    }
    long length = (long) job.bytes * job.outstanding;
    long memory = map(length);
    RegisteredMemory local = null;
    boolean started = false;
    try {
      local = fabric.register(memory, length, Access.LOCAL);
      FabricMeasurement made =
          new FabricMeasurement(fabric.connect(target.peer(), DEADLINE), local, target, job);
      started = true;
      made.new Run(Math.min(job.count, 20_000)).go();
      return made;
    } finally {
      if (!started) {
        if (local != null) {
          local.close();
        }
        LibC.INSTANCE.munmap(memory, length);
      }
    }
  }

  /** Carries out the job once, at varying addresses of the target. */
  Figures measure() throws TransferException, InterruptedException {
    Run run = new Run(job.count);
    long nanos = run.go();
    Arrays.sort(run.nanos);
    return new Figures(
        job.write ? "write" : "read",
        job.bytes,
        job.count,
        job.outstanding,
        run.nanos[job.count / 2] / 1e3,
        run.nanos[(int) (job.count * 0.99)] / 1e3,
        (double) job.bytes * job.count / nanos * 1e3);
  }

  @Override
  public void close() {
    connection.close();
    long address = local.address();
    long length = local.length();
    local.close();
    LibC.INSTANCE.munmap(address, length);
  }

  /** One series of operations. */
  private final class Run {
    private final CountDownLatch ready = new CountDownLatch(job.outstanding);
    private final AtomicInteger next = new AtomicInteger();
    private final AtomicReference<@Nullable Exception> failure = new AtomicReference<>();

    /** The duration of each operation, in nanoseconds. */
    final long[] nanos;

    Run(int count) {
      nanos = new long[count];
    }

    /**
     * Runs all operations and returns the total time in nanoseconds. The calling thread makes
     * operations, too.
     */
    long go() throws TransferException, InterruptedException {
      Thread[] others = new Thread[job.outstanding - 1];
      for (int i = 0; i < others.length; i++) {
        int thread = i + 1;
        others[i] = DaemonThreads.create(() -> tryOperations(thread), "measuring-" + thread);
        others[i].start();
      }
      ready.countDown();
      ready.await();
      long begin = System.nanoTime();
      operations(0);
      for (Thread other : others) {
        other.join();
      }
      Exception failed = failure.get();
      if (failed != null) {
        throw new TransferException(
            Reason.DISCONNECTED, "a thread failed: " + failed.getMessage(), failed);
      }
      return System.nanoTime() - begin;
    }

    private void tryOperations(int thread) {
      try {
        ready.countDown();
        ready.await();
        operations(thread);
      } catch (TransferException | InterruptedException e) {
        failure.compareAndSet(null, e);
      }
    }

    private void operations(int thread) throws TransferException, InterruptedException {
      Batch batch = connection.newBatch();
      int bytes = job.bytes;
      long mine = local.address() + (long) thread * bytes;
      long places = target.length() / bytes;
      for (int i = next.getAndIncrement(); i < nanos.length; i = next.getAndIncrement()) {
        // Multiplying spreads the addresses without a random number for each operation.
        long remote = target.address() + (i * 2_654_435_761L & Long.MAX_VALUE) % places * bytes;
        batch.clear();
        if (job.write) {
          batch.write(mine, local.localKey(), remote, target.key(), bytes);
        } else {
          batch.read(mine, local.localKey(), remote, target.key(), bytes);
        }
        long begin = System.nanoTime();
        connection.execute(batch, DEADLINE);
        nanos[i] = System.nanoTime() - begin;
      }
    }
  }

  /** Anonymous memory of this many bytes; the caller unmaps it. */
  static long map(long bytes) throws IOException {
    long address = LibC.INSTANCE.mmap(0, bytes, READ_WRITE, ANONYMOUS, -1, 0);
    if (address == -1) {
      throw new IOException(
          "no memory: mmap of " + bytes + " bytes failed with errno " + LibC.errno());
    }
    return address;
  }
}
