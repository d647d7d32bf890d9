package io.regionfs;

import static java.nio.file.StandardOpenOption.READ;

import com.google.errorprone.annotations.MustBeClosed;
import com.sun.management.ThreadMXBean;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.client.ClientOptions;
import io.regionfs.client.ClusterClient;
import io.regionfs.memory.remote.OpenMemory;
import io.regionfs.net.verbs.Batch;
import io.regionfs.net.verbs.Connection;
import io.regionfs.net.verbs.Fabric;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/**
 * Measures reads of 4 KiB from another host: by {@link Region}, by the bare fabric, and by pread in
 * a mount. They take turns, so all have the same machine. Prints JSON with medians of the rounds.
 *
 * <p>Arguments: the address of the metadata service, the file's name, its path in the mount, the
 * line that {@code regionfs fabric serve} printed at the file's home, and the number of rounds.
 */
final class LibrarySpeed {
  private static final int BYTES = 4096;
  private static final int READS = 4000;
  private static final int GROUP = 100;
  private static final int THREADS = 64;
  private static final int READS_OF_THREAD = 300;
  private static final Duration DEADLINE = Duration.ofSeconds(10);

  private final Region region;
  private final FileChannel mounted;
  private final Connection connection;
  private final Fabric fabric;
  private final long address;
  private final int key;
  private final long places;

  private LibrarySpeed(
      Region region, FileChannel mounted, Fabric fabric, Connection connection, String[] lent)
      throws IOException {
    this.region = region;
    this.mounted = mounted;
    this.fabric = fabric;
    this.connection = connection;
    this.address = Long.parseUnsignedLong(lent[1], 16);
    this.key = Integer.parseUnsignedInt(lent[2], 16);
    this.places = Math.min(region.size(), Long.parseUnsignedLong(lent[3], 16)) / BYTES;
  }

  /** One way to read. Each thread has an object of its own. */
  private interface Reader {
    void read(long place) throws Exception;
  }

  private interface Way {
    Reader with(RegionBuffer buffer, int position) throws Exception;
  }

  private Reader byRegion(RegionBuffer buffer, int position) {
    return place -> region.read(place * BYTES, buffer, position, BYTES);
  }

  private Reader byFabric(RegionBuffer buffer, int position) {
    Batch batch = connection.newBatch();
    long local = buffer.address(fabric, position, BYTES, true);
    return place -> {
      batch.clear();
      batch.read(local, buffer.key(), address + place * BYTES, key, BYTES);
      connection.execute(batch, DEADLINE);
    };
  }

  private Reader byMount(RegionBuffer buffer, int position) {
    ByteBuffer bytes = buffer.bytes().duplicate();
    return place -> {
      bytes.limit(position + BYTES).position(position);
      var _ = mounted.read(bytes, place * BYTES);
    };
  }

  /** The median time of a read in each way, in microseconds. The ways alternate. */
  private double[] latencies(RegionBuffer buffer, Way... ways) throws Exception {
    Reader[] readers = new Reader[ways.length];
    for (int way = 0; way < ways.length; way++) {
      readers[way] = ways[way].with(buffer, 0);
    }
    long[][] nanos = new long[ways.length][READS];
    for (int group = 0; group < READS; group += GROUP) {
      for (int way = 0; way < ways.length; way++) {
        for (int i = group; i < group + GROUP; i++) {
          long begin = System.nanoTime();
          readers[way].read(place(i));
          nanos[way][i] = System.nanoTime() - begin;
        }
      }
    }
    return Arrays.stream(nanos).mapToDouble(LibrarySpeed::medianMicros).toArray();
  }

  private static double medianMicros(long[] nanos) {
    Arrays.sort(nanos);
    return nanos[nanos.length / 2] / 1e3;
  }

  private long place(int i) {
    return (i * 2_654_435_761L & Long.MAX_VALUE) % places;
  }

  /** Reads per second of all threads. */
  private double rate(Way way, RegionBuffer buffer, ExecutorService threads) throws Exception {
    long begin = System.nanoTime();
    Future<?>[] all = new Future<?>[THREADS];
    for (int thread = 0; thread < THREADS; thread++) {
      int first = thread;
      all[thread] = threads.submit(() -> readAll(way.with(buffer, first * BYTES), first));
    }
    for (Future<?> each : all) {
      each.get();
    }
    return (double) THREADS * READS_OF_THREAD / (System.nanoTime() - begin) * 1e9;
  }

  private int readAll(Reader reader, int first) throws ExecutionException {
    try {
      for (int i = 0; i < READS_OF_THREAD; i++) {
        reader.read(place(first + i * THREADS));
      }
      return READS_OF_THREAD;
    } catch (Exception e) {
      throw new ExecutionException(e);
    }
  }

  private double allocatedBytes(RegionBuffer buffer) throws Exception {
    ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    long thread = Thread.currentThread().threadId();
    Reader reader = byRegion(buffer, 0);
    long before = threads.getThreadAllocatedBytes(thread);
    for (int i = 0; i < READS; i++) {
      reader.read(place(i));
    }
    return (double) (threads.getThreadAllocatedBytes(thread) - before) / READS;
  }

  private void measure(int rounds) throws Exception {
    double[][] found = new double[5][rounds];
    ExecutorService threads = Executors.newFixedThreadPool(THREADS);
    try (RegionBuffer buffer = region.register(ByteBuffer.allocateDirect(THREADS * BYTES))) {
      for (int round = -2; round < rounds; round++) { // two rounds warm up
        double[] micros = latencies(buffer, this::byFabric, this::byRegion, this::byMount);
        double[] now = {
          micros[0],
          micros[1],
          micros[2],
          rate(this::byFabric, buffer, threads),
          rate(this::byRegion, buffer, threads)
        };
        for (int i = 0; i < now.length && round >= 0; i++) {
          found[i][round] = now[i];
        }
      }
      System.out.printf(
          Locale.ROOT,
          "{\"fabric_us\": %.2f, \"region_us\": %.2f, \"mount_us\": %.2f, \"fabric_per_s\": %.0f,"
              + " \"region_per_s\": %.0f, \"allocated\": %.2f}%n",
          median(found[0]),
          median(found[1]),
          median(found[2]),
          median(found[3]),
          median(found[4]),
          allocatedBytes(buffer));
    } finally {
      threads.shutdownNow();
    }
  }

  private static double median(double[] values) {
    double[] sorted = values.clone();
    Arrays.sort(sorted);
    return sorted[sorted.length / 2];
  }

  @MustBeClosed
  @SuppressWarnings("MustBeClosedChecker") // the memory closes with the result
  private static OpenMemory open(ClusterClient client, String name) {
    Attributes file = client.files().lookup(InodeId.ROOT, Name.of(name));
    return new OpenMemory(
        client.regions().openMemory(file.inode(), file.layout()),
        client.fabric(),
        true,
        false,
        () -> {});
  }

  public static void main(String[] arguments) throws Exception {
    String[] lent = arguments[3].split("/", -1);
    int colon = lent[0].lastIndexOf(':');
    InetSocketAddress home =
        new InetSocketAddress(
            lent[0].substring(0, colon), Integer.parseInt(lent[0].substring(colon + 1)));
    InetSocketAddress service = new InetSocketAddress(arguments[0], 7470);
    try (ClusterClient client = ClusterClient.join(ClientOptions.of(List.of(service)));
        OpenMemory memory = open(client, arguments[1]);
        Region region = new Region(memory);
        FileChannel mounted = FileChannel.open(Path.of(arguments[2]), READ);
        Connection connection = memory.fabric().connect(home, DEADLINE)) {
      new LibrarySpeed(region, mounted, memory.fabric(), connection, lent)
          .measure(Integer.parseInt(arguments[4]));
    }
  }
}
