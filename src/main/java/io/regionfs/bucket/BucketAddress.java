package io.regionfs.bucket;

/**
 * A bucket, or a directory in it.
 *
 * @param prefix empty, or ends with a slash
 */
public record BucketAddress(String bucket, String prefix) {
  private static final String SCHEME = "s3://";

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
    String[] parts = (isOne(text) ? text.substring(SCHEME.length()) : "").split("/", 2);
    if (!parts[0].matches("\\w[\\w.-]{0,254}")) {
      throw new IllegalArgumentException(
          "a bucket is written s3://BUCKET/PREFIX, without keys or a server: name the server with"
              + " --endpoint-url");
    }
    String prefix = parts.length == 1 ? "" : parts[1];
    return new BucketAddress(
        parts[0], prefix.isEmpty() || prefix.endsWith("/") ? prefix : prefix + "/");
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
