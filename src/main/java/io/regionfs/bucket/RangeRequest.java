package io.regionfs.bucket;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.bucket.BucketException.Kind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;
import software.amazon.awssdk.core.async.AsyncResponseTransformer;
import software.amazon.awssdk.core.async.SdkPublisher;
import software.amazon.awssdk.services.s3.S3AsyncClient;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;

/**
 * Reads a range of one version of an object into a buffer. A further attempt asks only for what is
 * missing. Netty's threads write the buffer under this monitor, and only for the current attempt.
 */
final class RangeRequest implements Requests.Request<StoredObject>, AutoCloseable {
  private static final Pattern CONTENT_RANGE =
      Pattern.compile("bytes (\\d{1,18})-\\d+/(\\d{1,18})");

  private final BucketAddress address;
  private final String key;
  private final ByteBuffer into;

  @GuardedBy("this")
  private long offset;

  @GuardedBy("this")
  private @Nullable String etag;

  @GuardedBy("this")
  private @Nullable StoredObject version;

  @GuardedBy("this")
  private int attempts;

  RangeRequest(
      BucketAddress address, String key, @Nullable String etag, long offset, ByteBuffer into) {
    this.address = address;
    this.key = key;
    this.etag = etag;
    this.offset = offset;
    this.into = into;
  }

  @Override
  public CompletableFuture<StoredObject> send(S3AsyncClient client) {
    Attempt attempt;
    String range;
    synchronized (this) {
      StoredObject whole = versionIfComplete();
      if (whole != null) {
        return CompletableFuture.completedFuture(whole);
      }
      attempt = new Attempt(++attempts);
      range = "bytes=" + offset + "-" + (offset + into.remaining() - 1);
    }
    return client.getObject(
        get -> get.bucket(address.bucket()).key(address.prefix() + key).range(range), attempt);
  }

  @Override
  public synchronized long progress() {
    return offset;
  }

  private synchronized @Nullable StoredObject versionIfComplete() {
    return version != null && (!into.hasRemaining() || offset == version.size()) ? version : null;
  }

  private synchronized void onHeaders(int attempt, GetObjectResponse response)
      throws BucketException {
    if (attempt != attempts) {
      return;
    }
    Matcher range = CONTENT_RANGE.matcher(String.valueOf(response.contentRange()));
    boolean partial = range.matches();
    long size =
        partial
            ? Long.parseLong(range.group(2))
            : Objects.requireNonNullElse(response.contentLength(), Long.MAX_VALUE);
    StoredObject now = StoredObject.of(key, size, response.eTag(), response.lastModified());
    if (etag != null && !etag.equals(now.etag())) {
      throw new BucketException(Kind.CHANGED, "it has changed");
    }
    if (partial
        ? Long.parseLong(range.group(1)) != offset
        : offset > 0 || size > into.remaining()) {
      throw new BucketException(
          Kind.OTHER, "the server ignores Range headers: use an endpoint that supports them");
    }
    etag = now.etag();
    version = now;
  }

  private synchronized boolean onBytes(int attempt, ByteBuffer bytes) {
    if (attempt != attempts || bytes.remaining() > into.remaining()) {
      return false;
    }
    offset += bytes.remaining();
    into.put(bytes);
    return true;
  }

  /** The buffer is not written afterwards. */
  @Override
  public synchronized void close() {
    attempts++;
  }

  private final class Attempt
      implements AsyncResponseTransformer<GetObjectResponse, StoredObject>, Subscriber<ByteBuffer> {
    private final int number;
    private final CompletableFuture<StoredObject> result = new CompletableFuture<>();
    private volatile @Nullable Subscription body;

    Attempt(int number) {
      this.number = number;
    }

    @Override
    public CompletableFuture<StoredObject> prepare() {
      return result;
    }

    @Override
    public void onResponse(GetObjectResponse response) {
      try {
        onHeaders(number, response);
      } catch (BucketException e) {
        onError(e);
      }
    }

    @Override
    public void onStream(SdkPublisher<ByteBuffer> publisher) {
      publisher.subscribe(this);
    }

    @Override
    public void onSubscribe(Subscription subscription) {
      body = subscription;
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(ByteBuffer bytes) {
      if (result.isDone() || !onBytes(number, bytes)) {
        onError(new IOException("the body is too long"));
        Objects.requireNonNull(body).cancel();
      }
    }

    @Override
    public void onComplete() {
      StoredObject whole = versionIfComplete();
      if (whole == null) {
        onError(new IOException("the body breaks off"));
      } else {
        result.complete(whole);
      }
    }

    @Override
    public void onError(Throwable failure) {
      result.completeExceptionally(failure);
    }

    @Override
    public void exceptionOccurred(Throwable failure) {
      onError(failure);
    }
  }
}
