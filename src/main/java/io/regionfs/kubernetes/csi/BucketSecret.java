package io.regionfs.kubernetes.csi;

import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.net.s3.AccessKeys;
import io.regionfs.net.s3.Authorities;
import io.regionfs.net.s3.Endpoint;
import io.regionfs.net.s3.ProxyVariables;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * A mounted Kubernetes Secret, whose keys have the names of the AWS variables. It is all that a
 * volume gets: neither the driver's variables nor the node's role count.
 */
record BucketSecret(Path directory) {
  /** The kubelet swaps the link {@code ..data} to renew all files at once. */
  static BucketSecret in(Path secrets, String name) throws IOException {
    Path directory = secrets.resolve(name);
    if (!name.matches("\\w[\\w.-]*") || !Files.isDirectory(directory)) {
      throw new IllegalArgumentException(
          "secret '"
              + name
              + "' is not mounted in "
              + secrets
              + ": define the class in the chart's storageClasses");
    }
    Path current = directory.resolve("..data");
    return new BucketSecret(Files.exists(current) ? current.toRealPath() : directory);
  }

  CacheMessages.BucketAccess access() throws IOException {
    String url = value("AWS_ENDPOINT_URL");
    String region = value("AWS_REGION");
    if (url.isEmpty() && region.isEmpty()) {
      throw new IllegalArgumentException(
          "the class's secret needs AWS_ENDPOINT_URL or AWS_REGION: create it in the chart's namespace");
    }
    Path bundle = directory.resolve("AWS_CA_BUNDLE");
    Authorities authorities = Files.exists(bundle) ? Authorities.in(bundle) : Authorities.PUBLIC;
    Endpoint endpoint =
        new Endpoint(
            url,
            region.isEmpty() ? Endpoint.DEFAULT_REGION : region,
            Endpoint.usesVirtualHosts(url, choice("AWS_S3_ADDRESSING_STYLE", "path|virtual|auto")),
            authorities,
            null,
            !choice("AWS_REQUEST_PAYER", "requester").isEmpty());
    return new CacheMessages.BucketAccess(proxies().appliedTo(endpoint), keys(), true);
  }

  private String choice(String name, String allowed) throws IOException {
    String value = value(name);
    if (!value.isEmpty() && !value.matches(allowed)) {
      throw new IllegalArgumentException(name + " of the class's secret must be " + allowed);
    }
    return value;
  }

  private ProxyVariables proxies() throws IOException {
    Map<String, String> given = new HashMap<>();
    for (String name : List.of("HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY")) {
      String lower = value(name.toLowerCase(Locale.ROOT));
      given.put(name, lower.isEmpty() ? value(name) : lower);
    }
    return new ProxyVariables(given);
  }

  AccessKeys keys() throws IOException {
    return new AccessKeys(
        value("AWS_ACCESS_KEY_ID"),
        value("AWS_SECRET_ACCESS_KEY"),
        value("AWS_SESSION_TOKEN"),
        proxies().logins());
  }

  private String value(String name) throws IOException {
    Path file = directory.resolve(name);
    return Files.exists(file) ? Files.readString(file).strip() : "";
  }
}
