package io.regionfs.persist;

import io.regionfs.bucket.Bucket;
import io.regionfs.bucket.BucketException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Predicate;

/**
 * A target in a bucket. The server must refuse a PUT with {@code If-None-Match: *} of a taken key.
 */
public final class BucketTarget implements Target {
  /** The limit of S3. Smaller objects have no multipart upload. */
  private static final long LEAST_PART_BYTES = 5 << 20;

  private final Bucket bucket;

  /** Closing the target closes the bucket. */
  public BucketTarget(Bucket bucket) {
    this.bucket = bucket;
  }

  /** Whether the server has not answered for as long as the client waits. */
  static boolean isOutage(IOException failure) {
    return failure instanceof BucketException e && e.kind() == BucketException.Kind.UNAVAILABLE;
  }

  @Override
  public Map<String, Long> list(String directory) throws IOException {
    Map<String, Long> sizes = new HashMap<>();
    bucket.listAll(directory, object -> sizes.put(object.key(), object.size()));
    return sizes;
  }

  @Override
  public InputStream open(String key) throws IOException {
    try {
      return bucket.open(key);
    } catch (BucketException e) {
      if (e.kind() == BucketException.Kind.MISSING) {
        throw (IOException) new NoSuchFileException(this + "/" + key).initCause(e);
      }
      throw e;
    }
  }

  @Override
  public void write(String key, long size, Source source) throws IOException {
    bucket.upload(key, size, (into, position) -> source.fill(into));
  }

  @Override
  public boolean hasLinks() {
    return false;
  }

  @Override
  public boolean link(String existing, String key) {
    return false;
  }

  @Override
  public boolean create(String key, byte[] content) throws IOException {
    return bucket.putIfAbsent(key, ByteBuffer.wrap(content));
  }

  @Override
  public void delete(String key) throws IOException {
    bucket.delete(key);
  }

  @Override
  public void abortWrite(String key, long size) throws IOException {
    if (size > LEAST_PART_BYTES) {
      for (Bucket.Upload upload : bucket.uploads(key)) {
        if (upload.key().equals(key)) {
          bucket.abort(upload);
        }
      }
    }
  }

  /** A PUT leaves nothing. */
  @Override
  public void abortCreates(Predicate<String> keys) {}

  @Override
  public void close() {
    bucket.close();
  }

  @Override
  public String toString() {
    return bucket.address().toString().replaceFirst("/$", "");
  }
}
