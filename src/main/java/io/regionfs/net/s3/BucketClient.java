package io.regionfs.net.s3;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.s3.BucketException.Kind;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Publisher;
import software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.awscore.defaultsmode.DefaultsMode;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.core.async.SdkPublisher;
import software.amazon.awssdk.core.checksums.RequestChecksumCalculation;
import software.amazon.awssdk.core.checksums.ResponseChecksumValidation;
import software.amazon.awssdk.core.client.config.SdkAdvancedAsyncClientOption;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttribute;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;
import software.amazon.awssdk.profiles.ProfileFile;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3AsyncClient;
import software.amazon.awssdk.services.s3.S3AsyncClientBuilder;

/** The SDK's client for one bucket, and what its calls share. Safe for use by many threads. */
final class BucketClient implements AutoCloseable {
  private static final ExecutionAttribute<AtomicLong> RECEIVED =
      new ExecutionAttribute<>("RegionFsReceivedBytes");

  private final BucketAddress address;
  private final Endpoint endpoint;
  private final Connections connections = new Connections();
  private final Transport transport;
  private final S3AsyncClient client;
  private final WaitNotices notices;
  private final AtomicLong usualSilenceNanos = new AtomicLong();

  /** A request that can be sent several times. */
  @FunctionalInterface
  interface Request<T> {
    /**
     * @param watched makes the bytes of the answer count as progress
     */
    CompletableFuture<T> send(S3AsyncClient client, AwsRequestOverrideConfiguration watched);

    /** Refuses an answer that the SDK has taken for a success. */
    default T checked(T answer) throws BucketException {
      return answer;
    }

    /** Grows with bytes that no further attempt needs to fetch. */
    default long keptBytes() {
      return 0;
    }

    /** Grows while bytes move that are not watched. */
    default long progress() {
      return keptBytes();
    }

    /** The attempt is given up. */
    default void abort() {}
  }

  private static final class ReceivedBytes implements ExecutionInterceptor {
    @Override
    public Optional<Publisher<ByteBuffer>> modifyAsyncHttpResponseContent(
        Context.ModifyHttpResponse context, ExecutionAttributes attributes) {
      AtomicLong received = attributes.getAttribute(RECEIVED);
      return context
          .responsePublisher()
          .map(body ->
              received == null
                  ? body
                  : SdkPublisher.adapt(body)
                      .map(chunk -> {
                        received.addAndGet(chunk.remaining());
                        return chunk;
                      }));
    }
  }

  /** Sets all that the SDK would take from this process's profile or from instance metadata. */
  BucketClient(
      BucketAddress address, Endpoint endpoint, AccessKeys.Source keys, WaitNotices notices) {
    this.notices = notices;
    this.address = address;
    this.endpoint = endpoint;
    this.transport = new Transport(endpoint, connections);
    ProfileFile noProfiles = ProfileFile.aggregator().build();
    S3AsyncClientBuilder builder =
        S3AsyncClient.builder()
            .httpClient(transport)
            .endpointOverride(endpoint.server(address.amazonService()))
            .region(Region.of(endpoint.region()))
            .forcePathStyle(!endpoint.virtualHosts())
            .credentialsProvider(() -> credentialsOf(keys))
            .putAuthScheme(new ChecksumSigning())
            .defaultsMode(DefaultsMode.LEGACY)
            .dualstackEnabled(false)
            .fipsEnabled(false)
            // Many other stores refuse checksums in trailers.
            .requestChecksumCalculation(RequestChecksumCalculation.WHEN_REQUIRED)
            .responseChecksumValidation(ResponseChecksumValidation.WHEN_REQUIRED)
            .serviceConfiguration(s3 -> s3.chunkedEncodingEnabled(false).profileFile(noProfiles))
            .asyncConfiguration(async ->
                async.advancedOption(
                    SdkAdvancedAsyncClientOption.FUTURE_COMPLETION_EXECUTOR, Runnable::run))
            .overrideConfiguration(all ->
                all.retryStrategy(AwsRetryStrategy.doNotRetry())
                    .addExecutionInterceptor(new ReceivedBytes())
                    .headers(
                        endpoint.requesterPays()
                            ? Map.of("x-amz-request-payer", List.of("requester"))
                            : Map.of())
                    .defaultProfileFile(noProfiles));
    this.client = build(builder);
  }

  /**
   * The SDK parses {@code ~/.aws} even if it is given other profiles, and refuses files that the
   * AWS command line accepts. They are hidden only meanwhile, because its clients for roles need
   * them.
   */
  private static synchronized S3AsyncClient build(S3AsyncClientBuilder builder) {
    try {
      return builder.build();
    } catch (IllegalArgumentException | IllegalStateException unparsed) {
      Map<String, @Nullable String> before = new HashMap<>();
      for (String name : List.of("aws.configFile", "aws.sharedCredentialsFile")) {
        before.put(name, System.setProperty(name, "/dev/null"));
      }
      try {
        return builder.build();
      } finally {
        before.forEach(
            (name, value) -> System.getProperties().compute(name, (key, hidden) -> value));
      }
    }
  }

  private AwsCredentials credentialsOf(AccessKeys.Source source) {
    try {
      AccessKeys keys = source.current();
      if (!keys.isWellFormed()) {
        throw new BucketException(
            Kind.BAD_KEYS,
            "a key is empty or has stray characters: check the AWS_* variables or the profile");
      }
      transport.onKeys(keys);
      if (!keys.signs()) {
        return AnonymousCredentialsProvider.create().resolveCredentials();
      }
      return keys.token().isEmpty()
          ? AwsBasicCredentials.create(keys.id(), keys.secret())
          : AwsSessionCredentials.create(keys.id(), keys.secret(), keys.token());
    } catch (BucketException e) {
      throw new UncheckedIOException(e);
    }
  }

  <T> Call<T> begin(String key, RetryPolicy retryPolicy, Request<T> request) {
    return new Call<>(this, request, new Failures(endpoint, address.shown(key)), retryPolicy);
  }

  /** Makes one attempt, which counts the bytes of its answer. */
  <T> CompletableFuture<T> send(Request<T> request, AtomicLong received) {
    return request.send(
        client,
        AwsRequestOverrideConfiguration.builder()
            .putExecutionAttribute(RECEIVED, received)
            .build());
  }

  /** An attempt has succeeded although it was silent for so long. */
  void onAnswer(long silenceNanos) {
    usualSilenceNanos.updateAndGet(usual -> Math.max(silenceNanos, usual - usual / 64));
  }

  /** The longest silence of the last successful attempts. */
  long usualSilenceNanos() {
    return usualSilenceNanos.get();
  }

  WaitNotices notices() {
    return notices;
  }

  Connections connections() {
    return connections;
  }

  Transport transport() {
    return transport;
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

  /** Does not wait for the connections to close. */
  @Override
  public void close() {
    DaemonThreads.execute(
        () -> {
          client.close();
          transport.close();
        },
        "bucket-close");
  }
}
