package io.regionfs.bucket;

import io.regionfs.bucket.BucketException.Kind;
import io.regionfs.threads.DaemonThreads;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.async.AsyncRequestBody;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.ListMultipartUploadsRequest;
import software.amazon.awssdk.services.s3.model.ListMultipartUploadsResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Request;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.MultipartUpload;

/**
 * The objects below a {@link BucketAddress}; all keys are relative to it. Calls block, and retry
 * what may succeed later. They fail with a {@link BucketException}, or with an {@link
 * java.io.InterruptedIOException}. Safe for use by many threads.
 */
public final class Bucket implements Closeable {
  private static final Duration PATIENCE = Duration.ofMinutes(1);
  private static final Duration STALLED_READ = Duration.ofSeconds(4);
  private static final Duration STALLED_LISTING = Duration.ofSeconds(15);
  private static final int PAGE_KEYS = 1000;
  private static final int TRANSFER_THREADS = 32;

  private final BucketAddress address;
  private final Requests requests;
  private final ExecutorService transfers;
  private final PartBuffers buffers;
  private final Duration patience;

  /**
   * @param next the token of the next page; null: this is the last
   */
  public record Page(List<StoredObject> objects, @Nullable String next) {}

  /** A multipart upload that is neither completed nor aborted. */
  public record Upload(String key, String id) {}

  /** The bytes of an upload. */
  @FunctionalInterface
  public interface Source {
    /**
     * Fills a direct buffer from 0 to its limit. The uploading thread calls it for each part in
     * turn.
     */
    void read(ByteBuffer into, long position) throws IOException;
  }

  /** Makes no request yet. */
  public Bucket(BucketAddress address, Endpoint endpoint, AccessKeys.Source keys) {
    this.address = address;
    this.requests = new Requests(address, endpoint, keys);
    this.transfers = DaemonThreads.pool(TRANSFER_THREADS, "bucket-transfer");
    this.buffers = new PartBuffers();
    this.patience = PATIENCE;
  }

  private Bucket(Bucket shared, Duration patience) {
    this.address = shared.address;
    this.requests = shared.requests;
    this.transfers = shared.transfers;
    this.buffers = shared.buffers;
    this.patience = patience;
  }

  /**
   * Fails within seconds unless the bucket can be listed. Returns the endpoint with which it can.
   *
   * @param anyRegion whether to follow a server that names another region
   */
  public static Endpoint probe(
      BucketAddress address, Endpoint endpoint, AccessKeys.Source keys, boolean anyRegion)
      throws IOException {
    try (Bucket bucket = new Bucket(address, endpoint, keys)) {
      var unused = bucket.withPatience(STALLED_READ).find("");
      return endpoint;
    } catch (BucketException e) {
      String region =
          Failures.regionIn(e.getCause()).filter(named -> anyRegion).orElseThrow(() -> e);
      return probe(address, endpoint.inRegion(region), keys, false);
    }
  }

  /** A view that retries for so long instead of a minute. Closing either closes both. */
  public Bucket withPatience(Duration other) {
    return new Bucket(this, other);
  }

  public BucketAddress address() {
    return address;
  }

  /** One page of the keys that begin with the prefix. */
  public Page list(String prefix, @Nullable String token) throws IOException {
    return list(
        prefix,
        STALLED_LISTING,
        listing(prefix).maxKeys(PAGE_KEYS).continuationToken(token).build());
  }

  public void listAll(String prefix, Consumer<StoredObject> each) throws IOException {
    String token = null;
    do {
      Page page = list(prefix, token);
      page.objects.forEach(each);
      token = page.next;
    } while (token != null);
  }

  /** An object as a listing shows it. Also tells whether the bucket can be listed at all. */
  public Optional<StoredObject> find(String key) throws IOException {
    return list(key, STALLED_READ, listing(key).delimiter("/").maxKeys(1).build()).objects.stream()
        .filter(first -> first.key().equals(key))
        .findAny();
  }

  /** Keys are encoded, because XML cannot carry most control characters. */
  private ListObjectsV2Request.Builder listing(String prefix) {
    return ListObjectsV2Request.builder()
        .bucket(address.bucket())
        .prefix(absolute(prefix))
        .encodingType(EncodingType.URL);
  }

  private Page list(String prefix, Duration stall, ListObjectsV2Request request)
      throws IOException {
    ListObjectsV2Response page =
        requests.call(prefix, patience, stall, client -> client.listObjectsV2(request));
    if (!isAnswerTo(request, page)) {
      throw new BucketException(
          Kind.OTHER,
          address
              + ": the answer is no valid listing: check that --endpoint-url names an S3 server with ListObjectsV2");
    }
    return new Page(
        page.contents().stream()
            .map(
                one ->
                    StoredObject.of(
                        relative(one.key()), one.size(), one.eTag(), one.lastModified()))
            .toList(),
        page.isTruncated() ? page.nextContinuationToken() : null);
  }

  /** The SDK takes any XML for an empty listing, after which callers would remove files. */
  private static boolean isAnswerTo(ListObjectsV2Request request, ListObjectsV2Response page) {
    String next = page.nextContinuationToken();
    boolean advances = next != null && !next.isEmpty() && !next.equals(request.continuationToken());
    return page.isTruncated() != null
        && (!page.isTruncated() || advances)
        && page.contents().stream()
            .allMatch(
                one ->
                    one.size() != null
                        && one.size() >= 0
                        && one.key() != null
                        && one.key().startsWith(request.prefix()));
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
    try (RangeRequest range = new RangeRequest(address, key, etag, offset, into)) {
      return requests.call(key, patience, STALLED_READ, range);
    }
  }

  /** Reads one version of an object, several ranges ahead. */
  public InputStream open(String key) throws IOException {
    return new ObjectStream(this, key, transfers);
  }

  /** Writes the buffer's remaining bytes, and leaves its position. */
  public void put(String key, ByteBuffer bytes) throws IOException {
    var unused =
        call(
            key,
            client ->
                client.putObject(
                    put -> put.bucket(address.bucket()).key(absolute(key)), body(bytes)));
  }

  /** Returns false if the key exists. After a lost answer, equal bytes count as this call's own. */
  public boolean putIfAbsent(String key, ByteBuffer bytes) throws IOException {
    AtomicInteger attempts = new AtomicInteger();
    try {
      var unused =
          call(
              key,
              client -> {
                attempts.incrementAndGet();
                return client.putObject(
                    put -> put.bucket(address.bucket()).key(absolute(key)).ifNoneMatch("*"),
                    body(bytes));
              });
      return true;
    } catch (BucketException e) {
      if (e.kind() != Kind.CHANGED) {
        throw e;
      }
      return attempts.get() > 1 && has(key, bytes);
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
    ListMultipartUploadsRequest.Builder next =
        ListMultipartUploadsRequest.builder()
            .bucket(address.bucket())
            .prefix(absolute(prefix))
            .encodingType(EncodingType.URL);
    while (true) {
      ListMultipartUploadsRequest request = next.build();
      ListMultipartUploadsResponse page =
          call(prefix, client -> client.listMultipartUploads(request));
      for (MultipartUpload one : page.uploads()) {
        if (one.key().startsWith(request.prefix())) {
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
    remove(
        upload.key,
        client ->
            client.abortMultipartUpload(
                abort ->
                    abort.bucket(address.bucket()).key(absolute(upload.key)).uploadId(upload.id)));
  }

  /** The object need not exist. */
  public void delete(String key) throws IOException {
    remove(
        key,
        client ->
            client.deleteObject(delete -> delete.bucket(address.bucket()).key(absolute(key))));
  }

  private <T> void remove(String key, Requests.Request<T> request) throws IOException {
    try {
      var unused = call(key, request);
    } catch (BucketException e) {
      if (e.kind() != Kind.MISSING) {
        throw e;
      }
    }
  }

  <T> T call(String key, Requests.Request<T> request) throws IOException {
    return requests.call(key, patience, request);
  }

  static AsyncRequestBody body(ByteBuffer bytes) {
    return AsyncRequestBody.fromByteBufferUnsafe(bytes.slice());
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
