package io.regionfs.net.s3;

import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** What a cache needs of a {@link Bucket}. The simulator has one without sockets and real time. */
public interface ReadableBucket extends Closeable {
  /** Makes the clients of buckets. */
  @FunctionalInterface
  interface Clients {
    /** A method reference would load the SDK in nodes that never use it. */
    Clients S3 = (address, endpoint, keys) -> new Bucket(address, endpoint, keys);

    /** Makes no request yet. */
    ReadableBucket open(BucketAddress address, Endpoint endpoint, AccessKeys.Source keys);

    /**
     * Fails soon unless the bucket can be listed. Returns the endpoint with which it can.
     *
     * @param anyRegion whether to follow a server that names another region
     */
    default Endpoint probe(
        BucketAddress address, Endpoint endpoint, AccessKeys.Source keys, boolean anyRegion)
        throws IOException {
      try (ReadableBucket bucket = open(address, endpoint, keys)) {
        bucket.withPatience(RetryPolicy.PROBE).check();
        return endpoint;
      } catch (BucketException e) {
        String region =
            Failures.regionIn(e.getCause()).filter(named -> anyRegion).orElseThrow(() -> e);
        return probe(address, endpoint.inRegion(region), keys, false);
      }
    }
  }

  /** One GET, which fills one target after the other. For one thread at a time. */
  interface Reader extends AutoCloseable {
    /**
     * Begins to read until the target is full or the object ends. The target must end within the
     * range.
     */
    void begin(ReadTarget into);

    /**
     * Returns the version to which all bytes belong; null if the read is still going on after about
     * this time. CHANGED if the object has no further byte.
     */
    @Nullable StoredObject await(Duration time) throws IOException;

    /** No target is written afterwards. */
    @Override
    void close();
  }

  BucketAddress address();

  /** A view of the same client. Closing either closes both. */
  ReadableBucket withPatience(RetryPolicy other);

  /** Whether the server has lately taken seconds for an answer. */
  boolean isSlow();

  /** Fails unless the bucket can be listed. */
  void check() throws IOException;

  void listAll(String prefix, Consumer<StoredObject> each) throws IOException;

  /** An object as a listing shows it. */
  Optional<StoredObject> find(String key) throws IOException;

  /**
   * Makes no request yet. The caller closes the result.
   *
   * @param etag CHANGED if the object has another; null: any version
   */
  Reader reader(String key, @Nullable String etag, long offset, long end);

  @Override
  void close();
}
