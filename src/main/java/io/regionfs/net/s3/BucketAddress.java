package io.regionfs.net.s3;

import java.util.regex.Pattern;

/**
 * A bucket, or a directory in it.
 *
 * @param prefix empty, or ends with a slash
 */
public record BucketAddress(String bucket, String prefix) {
  private static final String SCHEME = "s3://";

  /** Ceph's TENANT:BUCKET, but neither HOST:PORT nor KEY:SECRET@HOST. */
  private static final Pattern WITH_TENANT =
      Pattern.compile("\\w*:(?!\\d+(/|$))[a-z0-9][\\w.-]{0,254}(/[^@]*)?");

  private static final Pattern DIRECTORY_BUCKET = Pattern.compile(".+--([a-z0-9-]+)--x-s3");

  /** Whether the text is meant as an address and not as a path. */
  public static boolean isOne(String text) {
    return text.regionMatches(true, 0, SCHEME, 0, SCHEME.length());
  }

  /**
   * Reads {@code s3://BUCKET[/PREFIX]}. As with {@code aws s3}, the prefix has no escapes.
   *
   * @throws IllegalArgumentException without the text, which may contain a secret
   */
  public static BucketAddress parse(String text) {
    String path = isOne(text) ? text.substring(SCHEME.length()) : "";
    String[] parts = path.split("/", 2);
    if (!parts[0].matches("\\w[\\w.-]{0,254}") && !WITH_TENANT.matcher(path).matches()) {
      throw new IllegalArgumentException(
          "a bucket is written s3://BUCKET/PREFIX, without keys or a server: name the server with"
              + " --endpoint-url");
    }
    String prefix = parts.length == 1 ? "" : parts[1];
    return new BucketAddress(
        parts[0], prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/");
  }

  /** Such a bucket of S3 Express lists only prefixes that end with a slash, and in no order. */
  boolean isDirectoryBucket() {
    return DIRECTORY_BUCKET.matcher(bucket).matches();
  }

  /** The first label of the bucket's server at Amazon. */
  String amazonService() {
    return isDirectoryBucket()
        ? DIRECTORY_BUCKET.matcher(bucket).replaceFirst("s3express-$1")
        : "s3";
  }

  /** The address of a key below the prefix. */
  public String shown(String key) {
    return key.isEmpty() ? toString() : SCHEME + bucket + "/" + prefix + key;
  }

  @Override
  public String toString() {
    String all = SCHEME + bucket + "/" + prefix;
    return all.endsWith("//") ? all : all.substring(0, all.length() - 1);
  }
}
