package io.regionfs.net.s3;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;
import software.amazon.awssdk.core.async.AsyncResponseTransformer;
import software.amazon.awssdk.core.async.SdkPublisher;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;

/**
 * The answer to one GET. It asks for bytes only while it has a buffer to fill. Its monitor guards
 * all fields and that buffer.
 */
final class ResponseBody
    implements AsyncResponseTransformer<GetObjectResponse, Boolean>, Subscriber<ByteBuffer> {
  /** Each has 8 KiB at most. Up to twice as many can wait for the next buffer. */
  private static final int CHUNKS_AT_ONCE = 32;

  private final long end;
  private final Headers headers;
  private final CompletableFuture<Boolean> ended = new CompletableFuture<>();
  private final Queue<ByteBuffer> chunks = new ArrayDeque<>();
  private CompletableFuture<StoredObject> filled = new CompletableFuture<>();
  private CompletableFuture<Boolean> request = ended;
  private @Nullable ReadTarget into;
  private @Nullable Subscription subscription;
  private @Nullable StoredObject version;

  /** Why no further chunk will come. */
  private @Nullable Throwable failure;

  private long position;
  private int askedChunks;

  /** Refuses an answer, or tells its version. */
  @FunctionalInterface
  interface Headers {
    StoredObject check(GetObjectResponse response) throws BucketException;
  }

  ResponseBody(long offset, long end, Headers headers) {
    this.position = offset;
    this.end = end;
    this.headers = headers;
  }

  /** The offset in the object up to which buffers have been filled. */
  synchronized long position() {
    return position;
  }

  /** Completes when the buffer is full or the range has ended. */
  synchronized CompletableFuture<StoredObject> fill(ReadTarget buffer) {
    into = buffer;
    filled = new CompletableFuture<>();
    advance();
    return filled;
  }

  private void advance() {
    ReadTarget buffer = into;
    if (buffer == null) {
      return;
    }
    while (!chunks.isEmpty() && buffer.remaining() > 0) {
      ByteBuffer chunk = chunks.element();
      int limit = chunk.limit();
      int count = Math.min(chunk.remaining(), buffer.remaining());
      buffer.put(chunk.limit(chunk.position() + count));
      position += count;
      if (!chunk.limit(limit).hasRemaining()) {
        chunks.remove();
      }
    }
    if (version != null && (buffer.remaining() == 0 || isWhole())) {
      into = null;
      filled.complete(version);
    } else if (failure != null) {
      into = null;
      filled.completeExceptionally(failure);
    } else if (subscription != null && askedChunks <= CHUNKS_AT_ONCE) {
      askedChunks += CHUNKS_AT_ONCE;
      subscription.request(CHUNKS_AT_ONCE);
    }
  }

  private boolean isWhole() {
    return version != null && position == Math.min(end, version.size());
  }

  synchronized void onSent(CompletableFuture<Boolean> sent) {
    request = sent;
    var _ =
        sent.whenComplete((done, thrown) ->
            stop(thrown != null ? thrown : new IOException("the body breaks off")));
  }

  private synchronized void stop(Throwable why) {
    failure = failure != null ? failure : why;
    advance();
  }

  @Override
  public CompletableFuture<Boolean> prepare() {
    return ended;
  }

  @Override
  public synchronized void onResponse(GetObjectResponse response) {
    try {
      version = failure == null ? headers.check(response) : null;
      advance();
    } catch (BucketException e) {
      stop(e);
    }
  }

  @Override
  public void onStream(SdkPublisher<ByteBuffer> publisher) {
    publisher.subscribe(this);
  }

  @Override
  public synchronized void onSubscribe(Subscription given) {
    subscription = given;
    askedChunks = CHUNKS_AT_ONCE;
    given.request(CHUNKS_AT_ONCE);
  }

  @Override
  public synchronized void onNext(ByteBuffer chunk) {
    askedChunks--;
    if (failure == null) {
      chunks.add(chunk);
      advance();
    } else if (subscription != null && chunk.hasRemaining()) {
      subscription.cancel();
    }
  }

  @Override
  public void onComplete() {
    ended.complete(true);
  }

  @Override
  public void onError(Throwable thrown) {
    ended.completeExceptionally(thrown);
    stop(thrown);
  }

  @Override
  public void exceptionOccurred(Throwable thrown) {
    onError(thrown);
  }

  /** No buffer is written afterwards. The connection of a whole answer is used again. */
  synchronized void close() {
    into = null;
    chunks.clear();
    stop(new IOException("closed"));
    if (ended.isDone()) {
      return;
    }
    if (subscription == null) {
      request.cancel(true);
    } else if (isWhole()) {
      subscription.request(1); // the end of the body may be an empty chunk
    } else {
      subscription.cancel();
    }
  }
}
