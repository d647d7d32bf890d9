package io.regionfs.bucket;

import io.netty.handler.ssl.OpenSsl;
import io.netty.handler.ssl.SslProvider;
import io.regionfs.bucket.BucketException.Kind;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.awscore.defaultsmode.DefaultsMode;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.client.config.SdkAdvancedAsyncClientOption;
import software.amazon.awssdk.http.nio.netty.NettyNioAsyncHttpClient;
import software.amazon.awssdk.http.nio.netty.SdkEventLoopGroup;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.PartitionMetadata;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3AsyncClient;

/** Sends requests, and repeats those that may succeed later. Safe for use by many threads. */
final class Requests implements AutoCloseable {
  private static final int MOST_CONNECTIONS = 128;
  private static final int MOST_THREADS = 16;
  private static final Duration CONNECTING = Duration.ofSeconds(10);

  /** For so long a connection may carry no byte. */
  private static final Duration SILENCE = Duration.ofSeconds(60);

  /** Bounds a request to a server that trickles. */
  private static final Duration LONGEST_REQUEST = Duration.ofMinutes(15);

  private static final long FIRST_PAUSE_MILLIS = 50;
  private static final long LONGEST_PAUSE_MILLIS = 2000;

  private final BucketAddress address;
  private final Endpoint endpoint;
  private final S3AsyncClient client;

  /** A request that can be sent several times. */
  @FunctionalInterface
  interface Request<T> {
    CompletableFuture<T> send(S3AsyncClient client);

    /** Grows while the answer arrives. */
    default long progress() {
      return 0;
    }
  }

  /** Sets all that the SDK would take from this process's profile or from instance metadata. */
  Requests(BucketAddress address, Endpoint endpoint, AccessKeys.Source keys) {
    this.address = address;
    this.endpoint = endpoint;
    Region region = Region.of(endpoint.region());
    String url =
        endpoint.url().isEmpty()
            ? "https://s3." + region + "." + PartitionMetadata.of(region).dnsSuffix()
            : endpoint.url();
    this.client =
        S3AsyncClient.builder()
            .httpClientBuilder(transport(endpoint))
            .endpointOverride(URI.create(url))
            .region(region)
            .forcePathStyle(!endpoint.virtualHosts())
            .credentialsProvider(() -> credentialsOf(keys))
            .defaultsMode(DefaultsMode.LEGACY)
            .dualstackEnabled(false)
            .fipsEnabled(false)
            // Many other stores refuse checksums in trailers.
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
            .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false))
            .asyncConfiguration(
                async ->
                    async.advancedOption(
                        SdkAdvancedAsyncClientOption.FUTURE_COMPLETION_EXECUTOR, Runnable::run))
            .overrideConfiguration(
                all ->
                    all.retryStrategy(AwsRetryStrategy.doNotRetry())
                        .defaultProfileFile(ProfileFile.aggregator().build()))
            .build();
  }

  /** Without the optimising compiler, Java's own TLS is ten times slower than BoringSSL. */
  private static NettyNioAsyncHttpClient.Builder transport(Endpoint endpoint) {
    int threads = Math.min(MOST_THREADS, Runtime.getRuntime().availableProcessors());
    return NettyNioAsyncHttpClient.builder()
        .sslProvider(OpenSsl.isAvailable() ? SslProvider.OPENSSL : SslProvider.JDK)
        .tlsTrustManagersProvider(endpoint.authorities()::trustManagers)
        .eventLoopGroupBuilder(SdkEventLoopGroup.builder().numberOfThreads(threads))
        .maxConcurrency(MOST_CONNECTIONS)
        .connectionTimeout(CONNECTING)
        .tlsNegotiationTimeout(CONNECTING)
        .connectionMaxIdleTime(SILENCE)
        .readTimeout(SILENCE)
        .writeTimeout(SILENCE);
  }

  private static AwsCredentials credentialsOf(AccessKeys.Source source) {
    try {
      AccessKeys keys = source.current();
      if (!keys.isWellFormed()) {
        throw new BucketException(
            Kind.BAD_KEYS,
            "a key is empty or has stray characters: check the AWS_* variables or the profile");
      }
      if (keys.equals(AccessKeys.NONE)) {
        return AnonymousCredentialsProvider.create().resolveCredentials();
      }
      return keys.token().isEmpty()
          ? AwsBasicCredentials.create(keys.id(), keys.secret())
          : AwsSessionCredentials.create(keys.id(), keys.secret(), keys.token());
    } catch (BucketException e) {
      throw new UncheckedIOException(e);
    }
  }

  <T> T call(String key, Duration patience, Request<T> request) throws IOException {
    return call(key, patience, LONGEST_REQUEST, request);
  }

  /**
   * @param patience for so long after the first failure, further attempts begin
   * @param stall an attempt is given up after so long without progress; the next gets twice as long
   */
  <T> T call(String key, Duration patience, Duration stall, Request<T> request) throws IOException {
    long firstFailure = 0;
    try {
      for (long pause = FIRST_PAUSE_MILLIS;
          true;
          pause = Math.min(2 * pause, LONGEST_PAUSE_MILLIS)) {
        try {
          return attempt(request, stall);
        } catch (ExecutionException | TimeoutException e) {
          BucketException failure = new Failures(endpoint, address.shown(key)).of(e);
          firstFailure = pause == FIRST_PAUSE_MILLIS ? System.nanoTime() : firstFailure;
          if (failure.kind() != Kind.UNAVAILABLE
              || System.nanoTime() - firstFailure >= patience.toNanos()) {
            throw failure;
          }
          stall = e instanceof TimeoutException ? stall.multipliedBy(2) : stall;
        }
        Thread.sleep(ThreadLocalRandom.current().nextLong(pause / 2, pause));
      }
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  private <T> T attempt(Request<T> request, Duration stall)
      throws ExecutionException, InterruptedException, TimeoutException {
    CompletableFuture<T> answer = request.send(client);
    try {
      while (true) {
        long before = request.progress();
        try {
          return answer.get(stall.toNanos(), TimeUnit.NANOSECONDS);
        } catch (TimeoutException e) {
          if (request.progress() == before) {
            throw new TimeoutException("silent for " + stall.toSeconds() + " s");
          }
        }
      }
    } finally {
      answer.cancel(true);
    }
  }

  /** Waits for a task that makes one call, and so has a deadline. */
  static <T> T resultOf(Future<T> task) throws IOException {
    try {
      return task.get();
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException failure ? failure : new IOException(e.getCause());
    } catch (InterruptedException e) {
      throw interrupted();
    }
  }

  static InterruptedIOException interrupted() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException("interrupted");
  }

  /** Does not wait: Netty's threads linger for two seconds. */
  @Override
  public void close() {
    DaemonThreads.start(client::close, "bucket-close");
  }
}
