package io.regionfs.caching.origin;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.memory.ReadSink;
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
import io.regionfs.proto.BucketRecord;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A bucket as an origin. It signs only with the keys that the cache's user has given. */
final class BucketOrigin implements Origin, AutoCloseable {
  /** Afterwards the {@link OriginClient} retries, at other hosts too. */
  private static final Duration PATIENCE = Duration.ofSeconds(2);

  /** A call holds its thread and its place in a connection for so long. */
  private static final Duration SLICE = Duration.ofMillis(500);

  private static final Duration LONGEST_PROBE = Duration.ofMinutes(1);

  /** For so long reads wait for keys, which may be on their way after a renewal or a restart. */
  private static final long RENEWAL_NANOS = Duration.ofSeconds(12).toNanos();

  private final Environment environment;
  private final ReadableBucket.Clients clients;
  private final BucketRecord record;
  private final BucketAddress address;
  private final Supplier<@Nullable AccessKeys> keys;
  private final BucketDownloads downloads;
  private final Workers probes;
  private final AtomicBoolean probing = new AtomicBoolean();

  /** Why the last request has got no answer; null if it has got one. */
  private volatile @Nullable IOException outage;

  /** Null if the last answer has accepted the keys. */
  private final AtomicReference<@Nullable Long> keysBadSince = new AtomicReference<>();

  @GuardedBy("this")
  private @Nullable ReadableBucket client;

  /**
   * @param keys null while this host has none
   */
  BucketOrigin(
      Environment environment,
      ReadableBucket.Clients clients,
      CacheRecord cache,
      Supplier<@Nullable AccessKeys> keys) {
    this.environment = environment;
    this.clients = clients;
    this.downloads = new BucketDownloads(environment);
    this.probes = new Workers(environment, "bucket-probe", 1);
    this.record = cache.getBucket();
    this.address = BucketAddress.parse(cache.getOrigin());
    this.keys = record.getUnsigned() ? () -> AccessKeys.NONE : keys;
  }

  static Endpoint endpointOf(BucketRecord record) {
    return new Endpoint(
        record.getUrl(),
        record.getRegion(),
        record.getVirtualHosts(),
        new Authorities(record.getAuthorities(), record.getPublicAuthorities()),
        record.hasProxy() ? record.getProxy() : null,
        record.getRequesterPays());
  }

  private AccessKeys requireKeys() throws BucketException {
    AccessKeys known = keys.get();
    if (known == null) {
      throw new BucketException(Kind.BAD_KEYS, "this host has no keys");
    }
    return known;
  }

  private synchronized ReadableBucket client() {
    if (client == null) {
      client = clients.open(address, endpointOf(record), this::requireKeys);
    }
    return client;
  }

  /** A host without keys does not load the SDK. */
  private ReadableBucket clientWith(RetryPolicy retryPolicy) throws BucketException {
    var _ = requireKeys();
    return client().withPatience(retryPolicy);
  }

  @Override
  public void check(CacheRecord cache) {
    try {
      clientWith(RetryPolicy.PROBE.retryingFor(SLICE)).check();
      onAnswer();
    } catch (IOException e) {
      throw failure(e, Errno.ENXIO);
    }
  }

  @Override
  public synchronized boolean isSlow() {
    return outage == null && client != null && client.isSlow();
  }

  private void onAnswer() {
    keysBadSince.set(null);
    outage = null;
  }

  @Override
  public OriginTree tree(CacheRecord cache) {
    return new BucketListing(client(), cache, Runtime.getRuntime().maxMemory());
  }

  @Override
  public boolean read(CacheRecord cache, Origin.File file, OriginRead range, ReadSink sink) {
    try (BucketDownloads.Download download = downloadOf(file, range)) {
      StoredObject stored = download.await(range.getLength(), sink, SLICE);
      if (stored == null) {
        throw running();
      }
      onAnswer();
      if (stored.etag().isEmpty()) {
        throw new BucketException(
            Kind.OTHER,
            address.shown(stored.key())
                + ": the answer has no ETag, so a change could not be noticed: check the server's proxies");
      }
      OriginFileVersion found = BucketListing.versionOf(stored);
      boolean same =
          found.size() == file.version().size() && found.ctime() == file.version().ctime();
      if (same) {
        download.deliver(sink);
      }
      return same;
    } catch (IOException e) {
      if (kindOf(e) == Kind.MISSING || kindOf(e) == Kind.CHANGED) {
        return false;
      }
      throw failure(e, Errno.EACCES);
    }
  }

  private BucketDownloads.Download downloadOf(Origin.File file, OriginRead range)
      throws BucketException {
    BucketDownloads.Download download = downloads.resume(file.inode(), range);
    if (download != null) {
      return download;
    }
    String key = RawNames.shown(file.path());
    IOException failed = outage;
    if (failed != null && (range.getHasty() || kindOf(failed) == Kind.UNREACHABLE)) {
      probeSoon(key);
      throw new FsException(Errno.EAGAIN, String.valueOf(failed.getMessage()), failed);
    }
    Duration silence = Duration.ofMillis(range.getSilenceMillis());
    ReadableBucket bucket = clientWith(new RetryPolicy(silence, 1, PATIENCE));
    download =
        downloads.begin(
            file.inode(),
            range,
            bucket.reader(key, null, range.getOffset(), BucketDownloads.endOf(range)));
    if (download == null) {
      throw running();
    }
    return download;
  }

  private static FsException running() {
    return new FsException(Errno.EBUSY, "its request is still running");
  }

  /** Finds out whether the outage is over, so that no program has to wait for that. */
  private void probeSoon(String key) {
    if (probing.compareAndSet(false, true)) {
      probes.executeUnlessClosed(() -> {
        try (ReadableBucket.Reader first = clientWith(RetryPolicy.PROBE).reader(key, null, 0, 1)) {
          first.begin(ReadTarget.of(ByteBuffer.allocate(1)));
          if (first.await(LONGEST_PROBE) != null) {
            onAnswer();
          }
        } catch (IOException e) {
          onFailure(e);
        } finally {
          probing.set(false);
        }
      });
    }
  }

  private void onFailure(IOException cause) {
    outage = kindOf(cause).isTransient() ? cause : null;
  }

  private static Kind kindOf(IOException failure) {
    return failure instanceof BucketException known ? known.kind() : Kind.UNAVAILABLE;
  }

  private FsException failure(IOException cause, Errno denied) {
    onFailure(cause);
    String why = String.valueOf(cause.getMessage());
    return switch (kindOf(cause)) {
      case UNAVAILABLE, UNREACHABLE -> new FsException(Errno.EAGAIN, why, cause);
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
    probes.close();
    downloads.close();
    if (client != null) {
      client.close();
    }
  }
}
