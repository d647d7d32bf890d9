package io.regionfs.net.s3;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.net.s3.BucketException.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.services.s3.S3AsyncClient;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;

/**
 * Reads a range of one version of an object with one GET, into one buffer after the other. Between
 * two buffers, TCP holds the server back. A further attempt asks only for what is missing. For one
 * thread at a time; Netty's threads check the headers under this monitor.
 */
public final class RangeReader implements ReadableBucket.Reader {
  private static final Pattern CONTENT_RANGE =
      Pattern.compile("bytes (\\d{1,18})-\\d+/(\\d{1,18})");

  private final Bucket bucket;
  private final String key;
  private final long end;

  /** Where the body begins, or the next one will. */
  private long offset;

  private @Nullable ResponseBody body;
  private @Nullable Call<StoredObject> call;

  @GuardedBy("this")
  private @Nullable String etag;

  RangeReader(Bucket bucket, String key, @Nullable String etag, long offset, long end) {
    this.bucket = bucket;
    this.key = key;
    this.etag = etag;
    this.offset = offset;
    this.end = end;
  }

  /** Fills the buffer as a target, however long that takes. */
  StoredObject read(ByteBuffer into) throws IOException {
    begin(ReadTarget.of(into));
    return Objects.requireNonNull(call).await();
  }

  @Override
  public void begin(ReadTarget into) {
    call = bucket.begin(key, new Filling(into));
  }

  @Override
  public @Nullable StoredObject await(Duration time) throws IOException {
    return Objects.requireNonNull(call).await(time);
  }

  private synchronized StoredObject versionOf(GetObjectResponse response, long from)
      throws BucketException {
    Matcher range = CONTENT_RANGE.matcher(String.valueOf(response.contentRange()));
    boolean partial = range.matches();
    long size =
        partial
            ? Long.parseLong(range.group(2))
            : Objects.requireNonNullElse(response.contentLength(), Long.MAX_VALUE);
    if (partial
        ? Long.parseLong(range.group(1)) != from
        : from > 0 || size > end || !isAsStored(response)) {
      bucket.acceptGzip(!"gzip".equals(response.contentEncoding()));
      throw BucketException.doubtful(
          "the server ignores Range headers or recodes the object: use an endpoint that does not");
    }
    StoredObject now = StoredObject.of(key, size, response.eTag(), response.lastModified());
    if (now.etag().isEmpty() && etag != null && !etag.isEmpty()) {
      throw BucketException.doubtful("the answer has no ETag: check the server's proxies");
    }
    if (etag != null && !etag.equals(now.etag())) {
      throw new BucketException(Kind.CHANGED, "it has changed");
    }
    etag = now.etag();
    return now;
  }

  /** Whether a whole body is the object, and neither a recoding of it nor a proxy's page. */
  private static boolean isAsStored(GetObjectResponse response) {
    return response.eTag() != null
        && !response.eTag().startsWith("W/")
        && response
            .sdkHttpResponse()
            .firstMatchingHeader("x-goog-stored-content-encoding")
            .filter(stored -> stored.equals("gzip") && !stored.equals(response.contentEncoding()))
            .isEmpty();
  }

  @Override
  public void close() {
    if (body != null) {
      body.close();
      offset = body.position();
      body = null;
    }
  }

  private final class Filling implements BucketClient.Request<StoredObject> {
    private final ReadTarget into;
    private CompletableFuture<StoredObject> filled = new CompletableFuture<>();

    Filling(ReadTarget into) {
      this.into = into;
    }

    @Override
    public CompletableFuture<StoredObject> send(
        S3AsyncClient client, AwsRequestOverrideConfiguration watched) {
      // The last bytes may have come just as their attempt was given up.
      if (!filled.isDone() || filled.isCompletedExceptionally()) {
        body = body != null ? body : get(client);
        filled = body.fill(into);
      }
      return filled.copy();
    }

    private ResponseBody get(S3AsyncClient client) {
      long from = offset;
      ResponseBody asked = new ResponseBody(from, end, response -> versionOf(response, from));
      String range = "bytes=" + from + "-" + (end - 1);
      asked.onSent(
          client.getObject(
              get -> get.bucket(bucket.address().bucket()).key(bucket.absolute(key)).range(range),
              asked));
      return asked;
    }

    @Override
    public long keptBytes() {
      return body != null ? body.position() : offset;
    }

    @Override
    public void abort() {
      close();
    }
  }
}
