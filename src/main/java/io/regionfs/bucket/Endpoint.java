package io.regionfs.bucket;

import java.net.URI;
import java.net.URISyntaxException;

/**
 * How to reach an object store. It contains no secret.
 *
 * @param url empty: Amazon S3
 * @param virtualHosts whether the bucket's name goes into the host name instead of the path
 */
public record Endpoint(String url, String region, boolean virtualHosts, Authorities authorities) {
  public static final String DEFAULT_REGION = "us-east-1";

  public Endpoint {
    if (!url.isEmpty() && !isPlainUrl(url)) {
      throw new IllegalArgumentException(
          "an endpoint is written https://HOST[:PORT] or http://HOST[:PORT], without keys or a query");
    }
    if (!isRegion(region)) {
      throw new IllegalArgumentException("'" + region + "' is no region such as " + DEFAULT_REGION);
    }
  }

  static boolean isRegion(String text) {
    return text.matches("[\\w-]{1,63}");
  }

  private static boolean isPlainUrl(String url) {
    try {
      URI parsed = new URI(url);
      return url.matches("https?://[^@?#]+")
          && parsed.getHost() != null
          && parsed.getPort() <= 0xffff;
    } catch (URISyntaxException e) {
      return false;
    }
  }

  Endpoint inRegion(String other) {
    return new Endpoint(url, other, virtualHosts, authorities);
  }

  @Override
  public String toString() {
    return url.isEmpty() ? "Amazon S3 in " + region : url;
  }
}
