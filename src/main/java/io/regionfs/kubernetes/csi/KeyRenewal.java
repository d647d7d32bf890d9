package io.regionfs.kubernetes.csi;

import java.io.IOException;
import java.nio.file.Files;
import java.util.HashSet;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Gives the present keys of their secrets to the volumes that show buckets. For one thread. */
final class KeyRenewal implements Runnable {
  static final long PAUSE_SECONDS = 5;

  private static final Logger LOG = LoggerFactory.getLogger(KeyRenewal.class);

  private final Volumes volumes;
  private final CacheVolumes caches;

  /** These volumes have no secret, and parameters never change. */
  private final Set<String> others = new HashSet<>();

  private final Set<String> failing = new HashSet<>();

  KeyRenewal(Volumes volumes, CacheVolumes caches) {
    this.volumes = volumes;
    this.caches = caches;
  }

  @Override
  public void run() {
    try {
      Set<String> names =
          Files.isDirectory(caches.secrets()) ? Set.copyOf(volumes.names()) : Set.of();
      others.retainAll(names);
      failing.retainAll(names);
      names.stream().filter(name -> !others.contains(name)).forEach(this::renew);
    } catch (IOException | RuntimeException e) {
      LOG.debug("There are no volumes yet: {}", e.toString());
    }
  }

  private void renew(String name) {
    try {
      Volumes.Mark mark = volumes.find(name);
      if (mark == null || !mark.complete()) {
        return;
      }
      String secret = new Parameters(mark.parameters()).secret();
      if (secret == null) {
        others.add(name);
        return;
      }
      try (Directory data = volumes.open(name)) {
        caches.login(data, secret);
      }
      failing.remove(name);
    } catch (IOException | RuntimeException e) {
      if (failing.add(name)) {
        LOG.warn("The keys of volume {} are not renewed: {}", name, e.getMessage());
      }
    }
  }
}
