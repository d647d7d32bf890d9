package io.regionfs.daemon.state;

import io.regionfs.base.posix.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * Marks a state directory whose cluster has a secret. Without the mark, the cluster has none, or
 * the state is that of a release before 0.10.0.
 */
public record SecretNote(Path stateDirectory) {
  static final String FILE = "has-secret";

  public boolean exists() {
    return Files.exists(stateDirectory.resolve(FILE));
  }

  /** Returns when the mark is on the disk. */
  public void keep(boolean hasSecret) throws IOException {
    if (!hasSecret) {
      Files.deleteIfExists(stateDirectory.resolve(FILE));
    } else if (!exists()) {
      byte[] text = "The cluster of this state has a secret.\n".getBytes(StandardCharsets.UTF_8);
      DurableFiles.replace(stateDirectory.resolve(FILE), text, true);
    }
  }
}
