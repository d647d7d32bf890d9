package io.regionfs.net.auth;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Secrets for tests, in files of their own that end with the process. */
public final class Secrets {
  private Secrets() {}

  /** A new secret. */
  public static ClusterSecret fresh() {
    try {
      return ClusterSecret.in(file());
    } catch (IOException e) {
      throw new AssertionError(e);
    }
  }

  /** What a read-only host of the same cluster knows. */
  public static ClusterSecret forReadOnlyHost(Path ofCluster) throws IOException {
    Path file = ofCluster.resolveSibling("read-only");
    SecretFile.createForReadOnlyHosts(ofCluster, file);
    file.toFile().deleteOnExit();
    return ClusterSecret.in(file);
  }

  /** A file with a new secret. */
  public static Path file() throws IOException {
    Path directory = Files.createTempDirectory("regionfs-secret-test-");
    Path file = directory.resolve("secret");
    SecretFile.create(file);
    directory.toFile().deleteOnExit();
    file.toFile().deleteOnExit(); // before its directory
    return file;
  }
}
