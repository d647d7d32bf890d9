package io.regionfs.daemon.options;

import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the options of a node or a replica say about the cluster's secret.
 *
 * @param file has the secret; null: none is named
 * @param declined whether the user has asked for a cluster without a secret
 */
public record SecretChoice(@Nullable Path file, boolean declined) {
  /** Nothing is said. The process decides at its start, and names the file if it uses one. */
  public static final SecretChoice UNSAID = new SecretChoice(null, false);

  public static final SecretChoice NONE = new SecretChoice(null, true);

  public static SecretChoice of(Path file) {
    return new SecretChoice(file, false);
  }

  public boolean isUnsaid() {
    return equals(UNSAID);
  }

  public List<String> commandLine() {
    if (file != null) {
      return List.of("--secret-file", file.toString());
    }
    return declined ? List.of("--no-secret") : List.of();
  }
}
