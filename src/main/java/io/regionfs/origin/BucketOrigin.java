package io.regionfs.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.bucket.AccessKeys;
import io.regionfs.bucket.Authorities;
import io.regionfs.bucket.Bucket;
import io.regionfs.bucket.BucketAddress;
import io.regionfs.bucket.BucketException;
import io.regionfs.bucket.BucketException.Kind;
import io.regionfs.bucket.Endpoint;
import io.regionfs.data.ReadSink;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.posix.Memory;
import io.regionfs.posix.NativeText;
import io.regionfs.proto.BucketRecord;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A bucket as an origin. It signs only with the keys that the cache's user has given. */
final class BucketOrigin implements Origin, AutoCloseable {
  /** Afterwards the {@link OriginClient} retries, at other hosts too. */
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /** For so long reads wait for keys, which may be on their way after a renewal or a restart. */
  private static final long RENEWAL_NANOS = Duration.ofSeconds(12).toNanos();

  private final Environment environment;
  private final BucketRecord record;
  private final BucketAddress address;
  private final Supplier<@Nullable AccessKeys> keys;

  /** Null if the last answer has accepted the keys. */
  private final AtomicReference<@Nullable Long> keysBadSince = new AtomicReference<>();

  @GuardedBy("this")
  private @Nullable Bucket client;

  /**
   * @param keys null while this host has none
   */
  BucketOrigin(Environment environment, CacheRecord cache, Supplier<@Nullable AccessKeys> keys) {
    this.environment = environment;
    this.record = cache.getBucket();
    this.address = BucketAddress.parse(cache.getOrigin());
    this.keys = record.getUnsigned() ? () -> AccessKeys.NONE : keys;
  }

  static Endpoint endpointOf(BucketRecord record) {
    return new Endpoint(
        record.getUrl(),
        record.getRegion(),
        record.getVirtualHosts(),
        new Authorities(record.getAuthorities(), record.getPublicAuthorities()));
  }

  private AccessKeys requireKeys() throws BucketException {
    AccessKeys known = keys.get();
    if (known == null) {
      throw new BucketException(Kind.BAD_KEYS, "this host has no keys");
    }
    return known;
  }

  private synchronized Bucket client() {
    if (client == null) {
      client = new Bucket(address, endpointOf(record), this::requireKeys);
    }
    return client;
  }

  /** A host without keys does not load the SDK. */
  private Bucket impatientClient() throws BucketException {
    var unused = requireKeys();
    return client().withPatience(PATIENCE);
  }

  @Override
  public void check(CacheRecord cache) {
    try {
      var unused = impatientClient().withPatience(Duration.ZERO).find("");
      keysBadSince.set(null);
    } catch (IOException e) {
      throw failure(e, Errno.ENXIO);
    }
  }

  @Override
  public OriginTree tree(CacheRecord cache) {
    return new BucketListing(client(), cache, Runtime.getRuntime().maxMemory());
  }

  @Override
  public boolean read(CacheRecord cache, Origin.File file, OriginRead range, ReadSink sink) {
    ByteBuffer buffer = ByteBuffer.allocateDirect(Math.max(1, range.getLength()));
    try {
      Version found =
          BucketListing.versionOf(
              impatientClient()
                  .read(NativeText.shown(file.path()), null, range.getOffset(), buffer));
      keysBadSince.set(null);
      boolean same =
          found.size() == file.version().size() && found.ctime() == file.version().ctime();
      if (same) {
        sink.accept(Memory.addressOf(buffer.clear()), range.getLength());
      }
      return same;
    } catch (IOException e) {
      if (kindOf(e) == Kind.MISSING || kindOf(e) == Kind.CHANGED) {
        return false;
      }
      throw failure(e, Errno.EACCES);
    } finally {
      Memory.free(buffer);
    }
  }

  private static Kind kindOf(IOException failure) {
    return failure instanceof BucketException known ? known.kind() : Kind.UNAVAILABLE;
  }

  private FsException failure(IOException cause, Errno denied) {
    String why = String.valueOf(cause.getMessage());
    return switch (kindOf(cause)) {
      case UNAVAILABLE -> new FsException(Errno.EAGAIN, why, cause);
      case DENIED -> new FsException(denied, why, cause);
      case BAD_KEYS -> {
        Long since = keysBadSince.compareAndExchange(null, environment.nanos());
        boolean waits = since == null || environment.nanos() - since < RENEWAL_NANOS;
        yield new FsException(
            waits ? Errno.EAGAIN : Errno.ENXIO, why + "; run 'regionfs cache login'", cause);
      }
      default -> new FsException(Errno.ENXIO, why, cause);
    };
  }

  @Override
  public synchronized void close() {
    if (client != null) {
      client.close();
    }
  }
}
