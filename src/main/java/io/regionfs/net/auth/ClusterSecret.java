package io.regionfs.net.auth;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The secret that all hosts of a cluster know. The file is read again when it has changed, so a
 * secret can be replaced while the cluster runs: the first one in the file is used to connect, and
 * all are accepted.
 */
public final class ClusterSecret {
  private static final Logger LOG = LoggerFactory.getLogger(ClusterSecret.class);
  private static final ClusterSecret NONE = new ClusterSecret(null, KnownSecrets.NONE, Map.of());

  private final @Nullable Path file;

  @GuardedBy("this")
  private KnownSecrets secrets;

  /** Inode and times of the file when it was read last. */
  @GuardedBy("this")
  private Map<String, Object> version;

  private ClusterSecret(@Nullable Path file, KnownSecrets secrets, Map<String, Object> version) {
    this.file = file;
    this.secrets = secrets;
    this.version = version;
  }

  /** Without a secret, whoever reaches a port is served. */
  public static ClusterSecret none() {
    return NONE;
  }

  /**
   * @param file null: no secret
   * @throws IOException if the file cannot be used; the message says what to do
   */
  public static ClusterSecret in(@Nullable Path file) throws IOException {
    if (file == null) {
      return NONE;
    }
    Map<String, Object> version = versionOf(file); // before the content, which may change meanwhile
    return new ClusterSecret(file, SecretFile.read(file), version);
  }

  private static Map<String, Object> versionOf(Path file) {
    try {
      return Files.readAttributes(file, "unix:ino,ctime,size");
    } catch (IOException e) {
      return Map.of();
    }
  }

  public boolean isPresent() {
    return file != null;
  }

  /** Whether the file was made for a read-only host, which cannot prove that it may write. */
  public boolean isOfReadOnlyHost() {
    return known().isOfReadOnlyHost();
  }

  /** The secrets that are accepted. */
  synchronized KnownSecrets known() {
    if (file != null) {
      Map<String, Object> now = versionOf(file);
      if (!now.equals(version)) {
        version = now;
        readAgain(file);
      }
    }
    return secrets;
  }

  @GuardedBy("this")
  private void readAgain(Path changed) {
    try {
      KnownSecrets read = SecretFile.read(changed);
      if (read.isOfReadOnlyHost() != secrets.isOfReadOnlyHost()) {
        throw new IOException(changed + " was made for another kind of host: start this one again");
      }
      secrets = read;
      LOG.info("Read {} again: {} secrets are accepted", changed, read.own().size());
    } catch (IOException e) {
      LOG.error("The cluster's secret stays as it was: {}", e.getMessage());
    }
  }
}
