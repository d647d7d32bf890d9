package io.regionfs.simulation;

import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.Authorities;
import io.regionfs.net.s3.BucketAddress;
import io.regionfs.net.s3.BucketException;
import io.regionfs.net.s3.BucketException.Kind;
import io.regionfs.net.s3.Endpoint;
import io.regionfs.net.s3.ReadTarget;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.net.s3.RetryPolicy;
import io.regionfs.net.s3.StoredObject;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** An S3 server and its clients, in simulated time. Its objects take no memory. */
public final class SimulatedBucket {
  public static final CacheMessages.BucketAccess ACCESS =
      new CacheMessages.BucketAccess(
          new Endpoint("http://127.0.0.1:1", "test-1", false, Authorities.PUBLIC),
          AccessKeys.NONE,
          false);

  /** All objects repeat the same bytes. The period is a prime, so a misplaced range shows. */
  private static final int PERIOD = 1_048_583;

  private static final int CHUNK_BYTES = 128 << 10;
  private static final byte[] TWO_PERIODS = new byte[2 * PERIOD];

  static {
    new Random(1).nextBytes(TWO_PERIODS);
    System.arraycopy(TWO_PERIODS, 0, TWO_PERIODS, PERIOD, PERIOD);
  }

  public final Map<String, Long> sizes = new TreeMap<>();

  /** The lengths of the GETs that were answered. */
  public final List<Long> gets = new ArrayList<>();

  /** Until the first byte of an answer. */
  public Duration delay = Duration.ofMillis(30);

  /** Of each answer. */
  public long bytesPerSecond = 100_000_000;

  /** By the name of a host: how its client gives up now. A running GET asks again and again. */
  public Function<String, Optional<Kind>> failures = host -> Optional.empty();

  private long flyingBytes;
  private long mostFlyingBytes;

  /** At most 1 MiB of an object. */
  public static ByteBuffer bytesOf(String key, long offset, int length) {
    return ByteBuffer.wrap(TWO_PERIODS, Math.floorMod(key.hashCode() + offset, PERIOD), length);
  }

  /** The most bytes that were requested and not yet sent. */
  public long mostFlyingBytes() {
    return mostFlyingBytes;
  }

  ReadableBucket.Clients clientsOf(SimulatedProcess process) {
    return (address, endpoint, keys) -> new Client(this, process, address, RetryPolicy.PROBE);
  }

  private StoredObject object(String key) {
    return new StoredObject(key, Objects.requireNonNull(sizes.get(key)), key, Instant.EPOCH);
  }

  private record Client(
      SimulatedBucket server, SimulatedProcess process, BucketAddress address, RetryPolicy patience)
      implements ReadableBucket {
    @Override
    public ReadableBucket withPatience(RetryPolicy other) {
      return new Client(server, process, address, other);
    }

    @Override
    public boolean isSlow() {
      return server.delay.toSeconds() > 0;
    }

    @Override
    public void check() throws IOException {
      mayFail();
      sleepUntil(process.nanos() + server.delay.toNanos());
    }

    void mayFail() throws IOException {
      Optional<Kind> kind = server.failures.apply(process.host);
      if (kind.isPresent()) {
        sleepUntil(
            process.nanos()
                + (kind.get().isTransient() ? patience.retrying() : server.delay).toNanos());
        throw new BucketException(kind.get(), "simulated: " + kind.get());
      }
    }

    void sleepUntil(long nanos) throws InterruptedIOException {
      try {
        if (nanos - process.nanos() > 0) {
          process.sleep(Duration.ofNanos(nanos - process.nanos()));
        }
      } catch (InterruptedException e) {
        throw new InterruptedIOException();
      }
    }

    @Override
    public void listAll(String prefix, Consumer<StoredObject> each) throws IOException {
      check();
      server.sizes.keySet().stream()
          .filter(key -> key.startsWith(prefix))
          .map(server::object)
          .forEach(each);
    }

    @Override
    public Optional<StoredObject> find(String key) throws IOException {
      check();
      return Optional.of(key).filter(server.sizes::containsKey).map(server::object);
    }

    @Override
    public Reader reader(String key, @Nullable String etag, long offset, long end) {
      return server.new Get(this, key, offset, end);
    }

    @Override
    public void close() {}
  }

  private final class Get implements ReadableBucket.Reader {
    private final Client client;
    private final String key;
    private final long start;
    private final long end;
    private final long sentNanos;
    private long position;
    private ReadTarget target = ReadTarget.of(ByteBuffer.allocate(0));

    Get(Client client, String key, long start, long end) {
      this.client = client;
      this.key = key;
      this.start = start;
      this.position = start;
      this.end = end;
      this.sentNanos = client.process.nanos();
      flyingBytes += end - start;
      mostFlyingBytes = Math.max(mostFlyingBytes, flyingBytes);
    }

    @Override
    public void begin(ReadTarget into) {
      target = into;
    }

    @Override
    public @Nullable StoredObject await(Duration time) throws IOException {
      client.mayFail();
      long now = Math.min(client.process.nanos() + time.toNanos(), arrivalOf(target.remaining()));
      client.sleepUntil(now);
      if (Math.min(now - sentNanos, delay.toNanos()) > client.patience.silence().toNanos()) {
        throw new BucketException(Kind.UNAVAILABLE, "simulated: silent");
      }
      while (target.remaining() > 0) {
        int count = Math.min(CHUNK_BYTES, target.remaining());
        if (arrivalOf(count) > now) {
          return null;
        }
        if (position == start) {
          gets.add(end - start);
        }
        target.put(bytesOf(key, position, count));
        position += count;
        flyingBytes -= count;
      }
      return object(key);
    }

    private long arrivalOf(int furtherBytes) {
      return sentNanos
          + delay.toNanos()
          + (position + furtherBytes - start) * 1_000_000_000 / bytesPerSecond;
    }

    @Override
    public void close() {
      flyingBytes -= end - position;
      position = end;
    }
  }
}
