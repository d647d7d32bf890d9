package io.regionfs.net.s3;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * One version of an object.
 *
 * @param key below the prefix of the {@link BucketAddress}
 * @param etag without quotes; empty if the server gives none. It need not be a checksum
 * @param modified may be more precise in a listing than in a read
 */
public record StoredObject(String key, long size, String etag, Instant modified) {
  static StoredObject of(String key, long size, @Nullable String etag, @Nullable Instant modified) {
    String bare = etag == null ? "" : etag.replace("W/\"", "").replace("\"", "");
    return new StoredObject(key, size, bare, modified == null ? Instant.EPOCH : modified);
  }
}
