package io.regionfs.copy.persist;

import io.regionfs.net.s3.Bucket;
import io.regionfs.net.s3.BucketException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * A target in a bucket. The server must refuse a PUT with {@code If-None-Match: *} of a taken key,
 * unless the user vouches for a single writer.
 */
public final class BucketTarget implements PersistTarget {
  /** The limit of S3. Smaller objects have no multipart upload. */
  private static final long LEAST_PART_BYTES = 5 << 20;

  /** One more than needed, because another process may prune the probe. */
  private static final int PROBING_PUTS = 3;

  private final Bucket bucket;
  private final boolean singleWriter;
  private final Consumer<String> warnings;
  private final Set<String> warned = ConcurrentHashMap.newKeySet();
  private volatile boolean probed;

  /**
   * Closing the target closes the bucket.
   *
   * @param warnings gets each one once
   */
  public BucketTarget(Bucket bucket, boolean singleWriter, Consumer<String> warnings) {
    this.bucket = bucket;
    this.singleWriter = singleWriter;
    this.warnings = warnings;
  }

  /** Whether the server has not answered for as long as the client waits. */
  static boolean isOutage(IOException failure) {
    return failure instanceof BucketException e && e.kind().isTransient();
  }

  @Override
  public Map<String, Long> list(String directory) throws IOException {
    Map<String, Long> sizes = new HashMap<>();
    bucket.listAll(directory, object -> sizes.put(object.key(), object.size()));
    return sizes;
  }

  @Override
  public List<String> otherKeys(int most) throws IOException {
    List<String> keys = new ArrayList<>();
    try {
      String token = null;
      do {
        Bucket.Page page = bucket.list("", token);
        page.objects().forEach(object -> keys.add(object.key()));
        token = page.next();
      } while (token != null && keys.size() < most);
    } catch (BucketException e) {
      if (e.kind() != BucketException.Kind.DENIED) { // keys may be limited to our directories
        throw e;
      }
    }
    keys.removeIf(key -> key.isEmpty() || key.endsWith("/") || TargetKeys.isInOwnDirectory(key));
    return keys;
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
    bucket.upload(key, size, new Parts(source));
  }

  private record Parts(Source source) implements Bucket.Source {
    @Override
    public void read(ByteBuffer into, long position) throws IOException {
      source.fill(into, position);
    }

    @Override
    public boolean needsOrder() {
      return source.needsOrder();
    }
  }

  @Override
  public boolean create(String key, byte[] content) throws IOException {
    requireExclusiveCreates();
    if (!singleWriter) {
      return bucket.putIfAbsent(key, ByteBuffer.wrap(content));
    }
    boolean absent = bucket.find(key).isEmpty();
    if (absent) {
      bucket.put(key, ByteBuffer.wrap(content));
    }
    return absent;
  }

  /** The probe is an empty plan of generation 0, so pruning removes one that is left. */
  @Override
  public void requireExclusiveCreates() throws IOException {
    if (singleWriter || probed) {
      return;
    }
    String probe = TargetKeys.PLANS + TargetKeys.newPass(0);
    probed = refusesSecondPut(probe);
    try {
      delete(probe);
    } catch (BucketException e) {
      if (e.kind() != BucketException.Kind.DENIED) {
        throw e;
      }
      warn(
          "these keys may not delete objects, so old generations will stay: grant s3:DeleteObject");
    }
    if (!probed) {
      throw new RefusedException(
          "the server of %s does not honour If-None-Match, so two jobs could destroy each other's generations: if only one persists there at a time, give --single-writer",
          this);
    }
  }

  private boolean refusesSecondPut(String key) throws IOException {
    try {
      for (int puts = 1; puts <= PROBING_PUTS; puts++) {
        if (!bucket.putIfAbsent(key, StandardCharsets.US_ASCII.encode("\n".repeat(puts)))) {
          return puts > 1;
        }
      }
    } catch (BucketException e) {
      if (e.kind() != BucketException.Kind.UNSUPPORTED && e.kind() != BucketException.Kind.OTHER) {
        throw e;
      }
      bucket.put(key, ByteBuffer.allocate(0)); // fails too, unless the header was the cause
    }
    return false;
  }

  private void warn(String text) {
    if (warned.add(text)) {
      warnings.accept(this + ": " + text);
    }
  }

  @Override
  public void delete(String key) throws IOException {
    if (bucket.delete(key)) {
      warn(
          "the bucket keeps old versions, so pruning frees nothing: give it a lifecycle rule with NoncurrentVersionExpiration");
    }
  }

  @Override
  public void abortWrite(String key, long size) throws IOException {
    if (size <= LEAST_PART_BYTES) {
      return;
    }
    try {
      for (Bucket.Upload upload : bucket.uploads(key)) {
        if (upload.key().equals(key)) {
          bucket.abort(upload);
        }
      }
    } catch (BucketException e) {
      if (e.kind().isTransient() || e.kind() == BucketException.Kind.BAD_KEYS) {
        throw e;
      }
      warn(
          "the unfinished uploads of a killed pass cannot be listed or aborted, and take room: grant s3:ListBucketMultipartUploads and s3:AbortMultipartUpload, or give the bucket a lifecycle rule with AbortIncompleteMultipartUpload");
    }
  }

  @Override
  public void close() {
    bucket.close();
  }

  @Override
  public String toString() {
    return bucket.address().toString().replaceFirst("/$", "");
  }
}
