package io.regionfs.daemon.monitor;

import io.regionfs.base.model.FsException;
import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.admin.PersistStatus;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How directories appear in the metrics, which everybody can read. A directory has its path only if
 * every user could find it through the mount. Any other has a hash, which is the same on all hosts.
 * Safe for use by many threads.
 */
public final class DirectoryLabels {
  private static final Logger LOG = LoggerFactory.getLogger(DirectoryLabels.class);
  private static final int HASH_DIGITS = 8;

  private final String clusterId;
  private final Supplier<Predicate<String>> visibility;
  private volatile Set<String> visible = Set.of();

  /**
   * @param clusterId only members know it, so that others cannot try names against a hash
   * @param visibility gives a test of whether every user can see a path now
   */
  public DirectoryLabels(String clusterId, Supplier<Predicate<String>> visibility) {
    this.clusterId = clusterId;
    this.visibility = visibility;
  }

  /** Asks the metadata service about the directories of this report. */
  void update(ClusterHealth health) {
    try {
      visible =
          Stream.concat(
                  health.caches().stream().map(CacheUse::directory).filter(Objects::nonNull),
                  health.persisted().stream().map(PersistStatus::directory))
              .filter(visibility.get())
              .collect(Collectors.toUnmodifiableSet());
    } catch (FsException e) {
      LOG.debug("The permissions of directories are not known, so their labels stay", e);
    }
  }

  String of(String directory) {
    if (visible.contains(directory)) {
      return directory;
    }
    byte[] salted = (clusterId + directory).getBytes(StandardCharsets.UTF_8);
    return "private-" + UUID.nameUUIDFromBytes(salted).toString().substring(0, HASH_DIGITS);
  }
}
