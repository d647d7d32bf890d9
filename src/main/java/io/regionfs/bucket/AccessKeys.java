package io.regionfs.bucket;

/**
 * The credentials with which requests are signed.
 *
 * @param token of a session; empty for permanent keys
 */
public record AccessKeys(String id, String secret, String token) {
  /** Requests are not signed. */
  public static final AccessKeys NONE = new AccessKeys("", "", "");

  /** Is asked before each request, so that keys can be renewed. */
  @FunctionalInterface
  public interface Source {
    AccessKeys current() throws BucketException;
  }

  /** Whether they fit into HTTP headers. Netty would quote a bad header in its exception. */
  boolean isWellFormed() {
    return equals(NONE)
        || (!id.isEmpty()
            && !secret.isBlank()
            && (id + token).chars().allMatch(c -> c > ' ' && c <= '~'));
  }

  @Override
  public String toString() {
    return "(access keys)";
  }
}
