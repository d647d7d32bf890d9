package io.regionfs.caching.origin;

import com.google.protobuf.ByteString;
import com.google.protobuf.InvalidProtocolBufferException;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import io.regionfs.metadata.client.MetadataClient;
import io.regionfs.net.auth.ClusterSecret;
import io.regionfs.net.auth.Envelopes;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.BucketAddress;
import io.regionfs.net.s3.Endpoint;
import io.regionfs.net.s3.ReadableBucket;
import io.regionfs.proto.BucketLogin;
import io.regionfs.proto.BucketRecord;
import io.regionfs.proto.CacheRecord;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The buckets of caches, and the keys that their users have given. Keys are only in memory. In a
 * cluster with a secret, each host that has them sends them to all others, encrypted, unless it has
 * lately received them. So a new or restarted host gets them too. Safe for use by many threads.
 */
public final class BucketLogins implements OriginService.Buckets, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(BucketLogins.class);
  private static final long ROUND_MILLIS = 5000;
  private static final Duration SPREADING = Duration.ofSeconds(2);
  private static final int THREADS = 16;

  /** The record of a cache is an extended attribute. */
  private static final int MOST_AUTHORITY_BYTES = 48 << 10;

  private static final Comparator<BucketLogin> BY_AGE =
      Comparator.comparingLong(BucketLogin::getSession).thenComparingLong(BucketLogin::getSerial);

  private final Environment environment;
  private final MetadataClient metadata;
  private final OriginClient hosts;
  private final ClusterSecret secret;
  private final ReadableBucket.Clients clients;
  private final Workers threads;

  /** By the whole record, so that keys never go to another server. */
  private final Map<BucketRecord, Held> caches = new ConcurrentHashMap<>();

  public BucketLogins(
      Environment environment,
      MetadataClient metadata,
      OriginClient hosts,
      ClusterSecret secret,
      ReadableBucket.Clients clients) {
    this.clients = clients;
    this.environment = environment;
    this.metadata = metadata;
    this.hosts = hosts;
    this.secret = secret;
    this.threads = new Workers(environment, "bucket-login", THREADS);
  }

  /**
   * The record for a new cache. ENXIO unless the keys can list the bucket.
   *
   * @param anyRegion whether the server may name another region than the endpoint's
   */
  public BucketRecord describe(
      BucketAddress address, Endpoint endpoint, AccessKeys keys, boolean anyRegion) {
    if (endpoint.authorities().pem().length() > MOST_AUTHORITY_BYTES) {
      throw new FsException(
          Errno.EINVAL, "the CA bundle is too large: name one with only the server's CA");
    }
    BucketRecord.Builder record = BucketRecord.newBuilder();
    Optional.ofNullable(endpoint.proxy()).ifPresent(record::setProxy);
    return record
        .setId(Long.toHexString(environment.random().nextLong()))
        .setUrl(endpoint.url())
        .setRegion(probe(address, endpoint, keys, anyRegion).region())
        .setVirtualHosts(endpoint.virtualHosts())
        .setAuthorities(endpoint.authorities().pem())
        .setPublicAuthorities(endpoint.authorities().withPublic())
        .setRequesterPays(endpoint.requesterPays())
        .setUnsigned(keys.equals(AccessKeys.NONE))
        .build();
  }

  private Endpoint probe(
      BucketAddress address, Endpoint endpoint, AccessKeys keys, boolean anyRegion) {
    try {
      return clients.probe(address, endpoint, () -> keys, anyRegion);
    } catch (IOException e) {
      throw new FsException(Errno.ENXIO, String.valueOf(e.getMessage()), e);
    }
  }

  /**
   * Takes keys from the cache's user. If they cannot list the bucket, the former ones stay (ENXIO).
   *
   * @param session of the caller; 0: it begins one; null: whichever is current
   * @return the current session. The keys of an earlier one are ignored
   */
  public long login(InodeId top, CacheRecord cache, @Nullable Long session, AccessKeys keys) {
    Held held = held(top, cache);
    BucketLogin known = held.login;
    long own =
        session == null ? known.getSession() : session != 0 ? session : after(known.getSession());
    boolean same = keys.equals(held.keys());
    if (own < known.getSession() || (own == known.getSession() && same)) {
      return known.getSession();
    }
    if (!same) {
      var _ =
          probe(
              BucketAddress.parse(cache.getOrigin()),
              BucketOrigin.endpointOf(cache.getBucket()),
              keys,
              false);
    }
    held.offer(
        BucketLogin.newBuilder()
            .setTop(top.value())
            .setBucket(cache.getBucket())
            .setSession(own)
            .setSerial(after(known.getSerial()))
            .setKeyId(keys.id())
            .setSecret(keys.secret())
            .setToken(keys.token())
            .addAllProxies(keys.proxies())
            .build());
    try {
      var _ = environment.await(held.spread(), SPREADING);
    } catch (InterruptedException e) {
      throw new FsException(Errno.EINTR, "this host is being unmounted", e);
    }
    return own;
  }

  /** The time of day orders the numbers of hosts that have not heard of each other's. */
  private long after(long number) {
    return Math.max(number + 1, environment.timeOfDayMillis());
  }

  @Override
  public void onLogin(ByteString envelope) {
    try {
      BucketLogin login =
          BucketLogin.parseFrom(
              Envelopes.decrypt(secret, envelope.toByteArray())
                  .orElseThrow(
                      () -> new FsException(Errno.EACCES, "this host has another secret")));
      InodeId top = new InodeId(login.getTop());
      CacheRecord cache = new CacheTree(metadata, top).record();
      if (cache.getBucket().equals(login.getBucket())) {
        Held held = held(top, cache);
        boolean first = held.keys() == null;
        held.offer(login);
        if (first) {
          threads.executeUnlessClosed(() -> held.warmUp(cache));
        }
      }
    } catch (InvalidProtocolBufferException e) {
      throw new FsException(Errno.EPROTO, "the keys are damaged", e);
    }
  }

  @Override
  public Origin originOf(InodeId top, CacheRecord cache) {
    return held(top, cache).origin;
  }

  private Held held(InodeId top, CacheRecord cache) {
    return caches.computeIfAbsent(
        cache.getBucket(),
        key -> {
          Held held = new Held(top, cache);
          held.scheduleRound();
          return held;
        });
  }

  /** What this host holds for one cache, until that is removed. */
  private final class Held {
    private final InodeId top;
    private final BucketRecord record;
    private final BucketOrigin origin;
    private volatile BucketLogin login = BucketLogin.getDefaultInstance();

    /** Whether some host has sent the keys in this round. */
    private final AtomicBoolean sent = new AtomicBoolean();

    Held(InodeId top, CacheRecord cache) {
      this.top = top;
      this.record = cache.getBucket();
      this.origin = new BucketOrigin(environment, clients, cache, this::keys);
    }

    @Nullable AccessKeys keys() {
      BucketLogin now = login;
      return now.hasBucket()
          ? new AccessKeys(
              now.getKeyId(), now.getSecret(), now.getToken(), List.copyOf(now.getProxiesList()))
          : null;
    }

    synchronized void offer(BucketLogin other) {
      if (BY_AGE.compare(other, login) > 0) {
        login = other;
      }
      sent.set(login.equals(other));
    }

    /** The first request loads the SDK, for which a program would wait a second or more. */
    void warmUp(CacheRecord cache) {
      try {
        origin.check(cache);
      } catch (FsException e) {
        LOG.info("This host reads through others for now: {}", e.detail());
      }
    }

    CompletableFuture<Void> spread() {
      if (!secret.isPresent() || keys() == null) {
        return CompletableFuture.completedFuture(null);
      }
      return hosts.sendLogin(
          ByteString.copyFrom(Envelopes.encrypt(secret, login.toByteArray())), threads);
    }

    void scheduleRound() {
      var _ =
          threads.schedule(
              Duration.ofMillis(environment.random().nextLong(ROUND_MILLIS / 2, ROUND_MILLIS)),
              this::round);
    }

    private void round() {
      try {
        if (!exists(new CacheTree(metadata, top), record.getId())) {
          caches.remove(record);
          origin.close();
          return;
        }
        if (!sent.getAndSet(false)) {
          var _ = spread().whenComplete((done, failure) -> scheduleRound());
          return;
        }
      } catch (FsException | RejectedExecutionException e) {
        LOG.debug("The keys of cache {} are sent later: {}", top, e.getMessage());
      }
      scheduleRound();
    }
  }

  /** Whether the directory still is the cache with this id. */
  public static boolean exists(CacheTree tree, String id) {
    try {
      return tree.record().getBucket().getId().equals(id);
    } catch (FsException e) {
      if (e.errno() == Errno.ENOENT || e.errno() == Errno.ENODATA || e.errno() == Errno.ESTALE) {
        return false;
      }
      throw e;
    }
  }

  @Override
  public void close() {
    threads.close();
    caches.values().forEach(held -> held.origin.close());
  }
}
