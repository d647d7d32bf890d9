package io.regionfs.net.s3;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.net.s3.BucketException.Kind;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.ListMultipartUploadsRequest;
import software.amazon.awssdk.services.s3.model.ListMultipartUploadsResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.MultipartUpload;
import software.amazon.awssdk.services.s3.model.PutObjectResponse;

/**
 * The objects below a {@link BucketAddress}; all keys are relative to it. Calls block, and retry
 * what may succeed later. They fail with a {@link BucketException}, or with an {@link
 * java.io.InterruptedIOException}. Safe for use by many threads.
 */
public final class Bucket implements ReadableBucket {
  private static final long SLOW_NANOS = Duration.ofSeconds(1).toNanos();
  private static final int PAGE_KEYS = 1000;
  private static final int TRANSFER_THREADS = 128;

  private final BucketAddress address;
  private final BucketClient requests;
  private final ExecutorService transfers;
  private final PartBuffers buffers;
  private final RangesAhead ahead;
  private final RetryPolicy retryPolicy;

  /**
   * @param next the token of the next page; null: this is the last
   */
  public record Page(List<StoredObject> objects, @Nullable String next) {}

  /** A multipart upload that is neither completed nor aborted. */
  public record Upload(String key, String id) {}

  /** The bytes of an upload. */
  @FunctionalInterface
  public interface Source {
    /** Fills a direct buffer from 0 to its limit. Several threads call it, once for each part. */
    void read(ByteBuffer into, long position) throws IOException;

    /** If so, the uploading thread reads all parts, in their order. */
    default boolean needsOrder() {
      return false;
    }
  }

  /** Makes no request yet. */
  public Bucket(BucketAddress address, Endpoint endpoint, AccessKeys.Source keys) {
    this(address, endpoint, keys, new WaitNotices(line -> {}));
  }

  /** The same, for a user who waits for the requests. */
  public Bucket(
      BucketAddress address, Endpoint endpoint, AccessKeys.Source keys, WaitNotices notices) {
    this.address = address;
    this.requests = new BucketClient(address, endpoint, keys, notices);
    this.transfers = DaemonThreads.pool(TRANSFER_THREADS, "bucket-transfer");
    this.buffers = PartBuffers.ofProcess();
    this.ahead = RangesAhead.ofProcess();
    this.retryPolicy = RetryPolicy.USUAL;
  }

  private Bucket(Bucket shared, RetryPolicy retryPolicy) {
    this.address = shared.address;
    this.requests = shared.requests;
    this.transfers = shared.transfers;
    this.buffers = shared.buffers;
    this.ahead = shared.ahead;
    this.retryPolicy = retryPolicy;
  }

  /** A view that retries for so long instead of a minute. Closing either closes both. */
  public Bucket withPatience(Duration other) {
    return withPatience(retryPolicy.retryingFor(other));
  }

  @Override
  public Bucket withPatience(RetryPolicy other) {
    return new Bucket(this, other);
  }

  @Override
  public boolean isSlow() {
    return requests.usualSilenceNanos() > SLOW_NANOS;
  }

  @Override
  public BucketAddress address() {
    return address;
  }

  /** One page of the keys that begin with the prefix. */
  public Page list(String prefix, @Nullable String token) throws IOException {
    return list(prefix, listing(prefix).maxKeys(PAGE_KEYS).continuationToken(token).build());
  }

  @Override
  public void listAll(String prefix, Consumer<StoredObject> each) throws IOException {
    String token = null;
    do {
      Page page = list(prefix, token);
      page.objects.forEach(each);
      token = page.next;
    } while (token != null);
  }

  @Override
  public void check() throws IOException {
    var _ = firstWith("");
  }

  @Override
  public Optional<StoredObject> find(String key) throws IOException {
    return address.isDirectoryBucket()
        ? head(key)
        : firstWith(key).filter(first -> first.key().equals(key));
  }

  private Optional<StoredObject> firstWith(String prefix) throws IOException {
    return list(prefix, listing(prefix).delimiter("/").maxKeys(1).build()).objects.stream()
        .findFirst();
  }

  private Optional<StoredObject> head(String key) throws IOException {
    try {
      HeadObjectResponse found =
          call(
              key,
              (client, watched) ->
                  client.headObject(head -> head.bucket(address.bucket()).key(absolute(key))));
      return Optional.ofNullable(found.contentLength())
          .map(size -> StoredObject.of(key, size, found.eTag(), found.lastModified()));
    } catch (BucketException e) {
      if (e.kind() != Kind.MISSING) {
        throw e;
      }
      return Optional.empty();
    }
  }

  /** Asks for the object itself, because the listings of some stores lag. */
  void requireStored(String key, long size) throws IOException {
    if (head(key).filter(found -> found.size() == size).isEmpty()) {
      throw new BucketException(
          Kind.OTHER,
          address.shown(key) + ": the server lacks it after its upload: see the server's log");
    }
  }

  /** Keys are encoded, because XML cannot carry most control characters. */
  private ListObjectsV2Request.Builder listing(String prefix) {
    return ListObjectsV2Request.builder()
        .bucket(address.bucket())
        .prefix(absolute(prefix))
        .encodingType(EncodingType.URL);
  }

  private Page list(String prefix, ListObjectsV2Request request) throws IOException {
    ListObjectsV2Response page = call(prefix, new Listing(request));
    return new Page(
        page.contents().stream()
            .map(one ->
                StoredObject.of(relative(one.key()), one.size(), one.eTag(), one.lastModified()))
            .toList(),
        page.isTruncated() ? page.nextContinuationToken() : null);
  }

  /**
   * Reads until the buffer is full or the object ends, and advances the buffer's position. CHANGED
   * if the object has no byte at the offset.
   *
   * @param etag CHANGED if the object has another; null: any version
   * @return the version to which all bytes belong
   */
  public StoredObject read(String key, @Nullable String etag, long offset, ByteBuffer into)
      throws IOException {
    try (RangeReader range = reader(key, etag, offset, offset + into.remaining())) {
      return range.read(into);
    }
  }

  @Override
  public RangeReader reader(String key, @Nullable String etag, long offset, long end) {
    return new RangeReader(this, key, etag, offset, end);
  }

  /** Reads one version of an object, several ranges ahead. */
  public InputStream open(String key) throws IOException {
    return new ObjectStream(this, key, transfers, ahead);
  }

  /** Writes the buffer's remaining bytes, and leaves its position. */
  public void put(String key, ByteBuffer bytes) throws IOException {
    put(key, new Payload(address, bytes), null);
  }

  void put(String key, Payload payload, @Nullable String ifNoneMatch) throws IOException {
    var _ =
        write(
            key,
            (client, watched) ->
                client.putObject(
                    put ->
                        put.bucket(address.bucket())
                            .key(absolute(key))
                            .ifNoneMatch(ifNoneMatch)
                            .contentMD5(payload.md5())
                            .checksumCRC32(payload.crc32()),
                    payload.beginAttempt()),
            PutObjectResponse::eTag);
  }

  /** Returns false if the key exists. After a lost answer, equal bytes count as this call's own. */
  public boolean putIfAbsent(String key, ByteBuffer bytes) throws IOException {
    Payload payload = new Payload(address, bytes);
    try {
      put(key, payload, "*");
      return true;
    } catch (BucketException e) {
      if (e.kind() != Kind.CHANGED) {
        throw e;
      }
      return payload.wasRepeated() && has(key, bytes);
    }
  }

  private boolean has(String key, ByteBuffer bytes) throws IOException {
    try (InputStream stored = open(key)) {
      return ByteBuffer.wrap(stored.readNBytes(bytes.remaining() + 1)).equals(bytes);
    }
  }

  /** Writes an object of any size under a new key. All uploads share the {@link PartBuffers}. */
  public void upload(String key, long size, Source source) throws IOException {
    new ObjectUpload(this, key, buffers, transfers).send(size, source);
  }

  /** The unfinished uploads. MinIO lists them only if the prefix is their whole key. */
  public List<Upload> uploads(String prefix) throws IOException {
    List<Upload> all = new ArrayList<>();
    String wanted = absolute(prefix);
    ListMultipartUploadsRequest.Builder next =
        ListMultipartUploadsRequest.builder()
            .bucket(address.bucket())
            .prefix(
                address.isDirectoryBucket()
                    ? wanted.substring(0, wanted.lastIndexOf('/') + 1)
                    : wanted)
            .encodingType(EncodingType.URL);
    while (true) {
      ListMultipartUploadsRequest request = next.build();
      ListMultipartUploadsResponse page =
          call(prefix, (client, watched) -> client.listMultipartUploads(request));
      for (MultipartUpload one : page.uploads()) {
        if (one.key().startsWith(wanted)) {
          all.add(new Upload(relative(one.key()), one.uploadId()));
        }
      }
      next.keyMarker(page.nextKeyMarker()).uploadIdMarker(page.nextUploadIdMarker());
      if (!Boolean.TRUE.equals(page.isTruncated()) || next.build().equals(request)) {
        return all;
      }
    }
  }

  /** The upload need not exist. */
  public void abort(Upload upload) throws IOException {
    var _ =
        remove(
            upload.key,
            (client, watched) ->
                client.abortMultipartUpload(abort ->
                    abort.bucket(address.bucket()).key(absolute(upload.key)).uploadId(upload.id)));
  }

  /** The object need not exist. Returns whether the bucket keeps it as an old version. */
  @CanIgnoreReturnValue
  public boolean delete(String key) throws IOException {
    return remove(
            key,
            (client, watched) ->
                client.deleteObject(delete -> delete.bucket(address.bucket()).key(absolute(key))))
        .filter(answer ->
            Boolean.TRUE.equals(answer.deleteMarker()) && !"null".equals(answer.versionId()))
        .isPresent();
  }

  private <T> Optional<T> remove(String key, BucketClient.Request<T> request) throws IOException {
    try {
      return Optional.of(call(key, request));
    } catch (BucketException e) {
      if (e.kind() != Kind.MISSING) {
        throw e;
      }
      return Optional.empty();
    }
  }

  <T> Call<T> begin(String key, BucketClient.Request<T> request) {
    return requests.begin(key, retryPolicy, request);
  }

  <T> T call(String key, BucketClient.Request<T> request) throws IOException {
    try (Call<T> call = begin(key, request)) {
      return call.await();
    }
  }

  /** Makes a {@link ConfirmedWrite}, and returns its receipt. */
  <T> String write(String key, BucketClient.Request<T> request, Function<T, String> receipt)
      throws IOException {
    return receipt.apply(
        withPatience(retryPolicy.ofUpload())
            .call(key, new ConfirmedWrite<>(request, receipt, requests.connections())));
  }

  /** See {@link Transport#acceptGzip}. */
  void acceptGzip(boolean accepts) {
    requests.transport().acceptGzip(accepts);
  }

  String absolute(String key) {
    return address.prefix() + key;
  }

  private String relative(String key) {
    return key.substring(address.prefix().length());
  }

  @Override
  public void close() {
    transfers.shutdown();
    requests.close();
  }
}
