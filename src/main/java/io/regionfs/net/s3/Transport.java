package io.regionfs.net.s3;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslProvider;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.async.AsyncExecuteRequest;
import software.amazon.awssdk.http.async.SdkAsyncHttpClient;
import software.amazon.awssdk.http.nio.netty.NettyNioAsyncHttpClient;
import software.amazon.awssdk.http.nio.netty.ProxyConfiguration;
import software.amazon.awssdk.http.nio.netty.SdkEventLoopGroup;

/** Takes signed requests to the server, directly or by its proxy. Safe for use by many threads. */
final class Transport implements SdkAsyncHttpClient {
  private static final int MOST_CONNECTIONS = 512;

  private static final Duration CONNECTING = Duration.ofSeconds(5);
  private static final Duration IDLE = Duration.ofSeconds(60);

  /** A smaller body is always sent without asking for "100 Continue". */
  private static final long ANNOUNCED_BYTES = 1 << 20;

  private final Endpoint endpoint;
  private final Connections connections;
  private final Optional<Proxy> named;
  private final boolean forwarded;

  /** The SDK's client cannot change the password of its proxy. */
  @GuardedBy("this")
  private final Map<Optional<Proxy>, SdkAsyncHttpClient> clients = new HashMap<>();

  @GuardedBy("this")
  private boolean closed;

  /**
   * So many uploads will wait for "100 Continue": one for each that broke off without it. That wait
   * reveals the refusal of a server that hangs up early. But it costs a round trip, and some
   * gateways never answer it.
   */
  private final AtomicInteger dueAnnouncements = new AtomicInteger();

  private volatile Optional<Proxy> proxy;
  private volatile boolean acceptsGzip;

  Transport(Endpoint endpoint, Connections connections) {
    this.endpoint = endpoint;
    this.connections = connections;
    this.named = Optional.ofNullable(endpoint.proxy()).flatMap(Proxy::parse);
    this.proxy = named;
    this.forwarded = named.isPresent() && endpoint.url().startsWith("http:");
  }

  void onKeys(AccessKeys keys) {
    proxy = named.map(known -> known.withLoginOf(keys));
  }

  /**
   * Google and R2 unpack an object with {@code Content-Encoding: gzip} unless the client accepts
   * gzip. Others pack objects if it does. The header is not signed, because Google changes it.
   */
  void acceptGzip(boolean accepts) {
    acceptsGzip = accepts;
  }

  @Override
  public CompletableFuture<Void> execute(AsyncExecuteRequest call) {
    Optional<Proxy> through = proxy;
    SdkHttpRequest.Builder request = call.request().toBuilder().port(call.request().port());
    if (acceptsGzip && request.firstMatchingHeader("Range").isPresent()) {
      request.putHeader("Accept-Encoding", "gzip");
    }
    boolean large =
        !forwarded && call.requestContentPublisher().contentLength().orElse(0L) >= ANNOUNCED_BYTES;
    boolean announced = large && dueAnnouncements.getAndUpdate(due -> Math.max(0, due - 1)) > 0;
    if (!announced) {
      request.removeHeader("Expect");
    }
    if (forwarded) {
      ForwardedRequests.redirect(request, through.orElseThrow());
    }
    CompletableFuture<Void> ended =
        clientFor(forwarded ? Optional.empty() : through)
            .execute(
                AsyncExecuteRequest.builder()
                    .request(request.build())
                    .requestContentPublisher(call.requestContentPublisher())
                    .responseHandler(call.responseHandler())
                    .build());
    if (large && !announced) {
      var _ =
          ended.whenComplete((done, failure) ->
              dueAnnouncements.addAndGet(failure == null || ended.isCancelled() ? 0 : 1));
    }
    return ended;
  }

  private synchronized SdkAsyncHttpClient clientFor(Optional<Proxy> tunnel) {
    if (closed) {
      throw new IllegalStateException("the client is closed");
    }
    return clients.computeIfAbsent(tunnel, this::newClient);
  }

  /** Without the optimising compiler, Java's own TLS is ten times slower than BoringSSL. */
  private SdkAsyncHttpClient newClient(Optional<Proxy> tunnel) {

    NettyNioAsyncHttpClient.Builder client =
        NettyNioAsyncHttpClient.builder()
            .sslProvider(OpenSsl.isAvailable() ? SslProvider.OPENSSL : SslProvider.JDK)
            .tlsTrustManagersProvider(endpoint.authorities()::trustManagers)
            .eventLoopGroup(
                SdkEventLoopGroup.create(
                    EventLoops.OF_PROCESS, () -> connections.newChannel(forwarded)))
            .maxConcurrency(MOST_CONNECTIONS)
            .connectionTimeout(CONNECTING)
            .tlsNegotiationTimeout(IDLE)
            .connectionAcquisitionTimeout(IDLE)
            .connectionMaxIdleTime(IDLE)
            // Each Call watches its own silence.
            .readTimeout(Duration.ZERO)
            .writeTimeout(Duration.ZERO);
    if (endpoint.proxy() != null) {
      client.proxyConfiguration(configurationOf(tunnel));
    }
    return client.build();
  }

  private static ProxyConfiguration configurationOf(Optional<Proxy> tunnel) {
    ProxyConfiguration.Builder all =
        ProxyConfiguration.builder()
            .useEnvironmentVariableValues(false)
            .useSystemPropertyValues(tunnel.isEmpty());
    tunnel.ifPresent(
        one -> all.scheme(one.scheme()).host(one.host()).port(one.port()).nonProxyHosts(Set.of()));
    tunnel
        .filter(Proxy::hasLogin)
        .ifPresent(one -> all.username(one.user()).password(one.password()));
    return all.build();
  }

  @Override
  public synchronized void close() {
    closed = true;
    clients.values().forEach(SdkAsyncHttpClient::close);
    clients.clear();
  }
}
