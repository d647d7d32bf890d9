package io.regionfs.csi;

import io.regionfs.admin.CacheMessages;
import io.regionfs.bucket.AccessKeys;
import io.regionfs.bucket.Authorities;
import io.regionfs.bucket.Endpoint;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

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
    return new CacheMessages.BucketAccess(
        new Endpoint(
            url, region.isEmpty() ? Endpoint.DEFAULT_REGION : region, url.isEmpty(), authorities),
        keys(),
        true);
  }

  AccessKeys keys() throws IOException {
    return new AccessKeys(
        value("AWS_ACCESS_KEY_ID"), value("AWS_SECRET_ACCESS_KEY"), value("AWS_SESSION_TOKEN"));
  }

  private String value(String name) throws IOException {
    Path file = directory.resolve(name);
    return Files.exists(file) ? Files.readString(file).strip() : "";
  }
}
