package io.regionfs.net.s3;

import java.net.URI;
import java.net.URISyntaxException;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.regions.PartitionMetadata;
import software.amazon.awssdk.regions.Region;

/**
 * How to reach an object store. It contains no secret.
 *
 * @param url empty: Amazon S3
 * @param virtualHosts whether the bucket's name goes into the host name instead of the path
 * @param proxy its URL without a password; empty: none; null: the SDK's default for this process
 * @param requesterPays whether the user has agreed to pay for requests
 */
public record Endpoint(
    String url,
    String region,
    boolean virtualHosts,
    Authorities authorities,
    @Nullable String proxy,
    boolean requesterPays) {
  public static final String DEFAULT_REGION = "us-east-1";

  public Endpoint {
    if (!url.isEmpty() && !isPlainUrl(url)) {
      throw new IllegalArgumentException(
          "an endpoint is written https://HOST[:PORT] or http://HOST[:PORT], without keys or a query");
    }
    if (proxy != null
        && !proxy.isEmpty()
        && (proxy.contains("@") || Proxy.parse(proxy).isEmpty())) {
      throw new IllegalArgumentException("an endpoint's proxy is written http://HOST:PORT");
    }
    if (!isRegion(region)) {
      throw new IllegalArgumentException("'" + region + "' is no region such as " + DEFAULT_REGION);
    }
  }

  public Endpoint(String url, String region, boolean virtualHosts, Authorities authorities) {
    this(url, region, virtualHosts, authorities, "", false);
  }

  /**
   * @param style {@code path}, {@code virtual}, or else that which the AWS command line chooses
   */
  public static boolean usesVirtualHosts(String url, String style) {
    return url.isEmpty() ? !style.equals("path") : style.equals("virtual");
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
    return new Endpoint(url, other, virtualHosts, authorities, proxy, requesterPays);
  }

  Endpoint through(String other) {
    return new Endpoint(url, region, virtualHosts, authorities, other, requesterPays);
  }

  public boolean hasProxy() {
    return proxy != null && !proxy.isEmpty();
  }

  URI server() {
    return server("s3");
  }

  URI server(String amazonService) {
    return URI.create(
        url.isEmpty()
            ? "https://%s.%s.%s"
                .formatted(
                    amazonService,
                    region.replace('_', '-'),
                    PartitionMetadata.of(Region.of(region)).dnsSuffix())
            : url);
  }

  @Override
  public String toString() {
    return (url.isEmpty() ? "Amazon S3 in " + region : url)
        + (hasProxy() ? " behind the proxy " + proxy : "");
  }
}
