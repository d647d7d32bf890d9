package io.regionfs.net.s3;

import java.util.List;

/**
 * The credentials with which requests are signed.
 *
 * @param token of a session; empty for permanent keys
 * @param proxies the URLs of proxies with their passwords. Each password goes only to its own proxy
 */
public record AccessKeys(String id, String secret, String token, List<String> proxies) {
  /** Requests are not signed. */
  public static final AccessKeys NONE = new AccessKeys("", "", "");

  public AccessKeys(String id, String secret, String token) {
    this(id, secret, token, List.of());
  }

  /** Whether requests are signed. */
  public boolean signs() {
    return !(id + secret + token).isEmpty();
  }

  /** Is asked before each request, so that keys can be renewed. */
  @FunctionalInterface
  public interface Source {
    AccessKeys current() throws BucketException;
  }

  /** Whether they fit into HTTP headers. Netty would quote a bad header in its exception. */
  boolean isWellFormed() {
    return !signs()
        || (!id.isEmpty()
            && !secret.isBlank()
            && (id + token).chars().allMatch(c -> c > ' ' && c <= '~'));
  }

  @Override
  public String toString() {
    return "(access keys)";
  }
}
