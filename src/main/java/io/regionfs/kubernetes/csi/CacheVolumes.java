package io.regionfs.kubernetes.csi;

import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.net.s3.AccessKeys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Makes and removes the volumes that are caches.
 *
 * @param origins all origins are below this directory
 * @param secrets has a directory for each {@link BucketSecret}
 */
record CacheVolumes(HostMount mount, Path origins, Path secrets) {
  private static final long POLL_NANOS = 100_000_000;

  static boolean isCache(Directory directory) throws IOException {
    return directory.attribute("user.regionfs.cache") != null;
  }

  /**
   * Returns when all names are imported. Kubernetes repeats its call meanwhile, and is told that
   * this one is at work.
   */
  void add(Directory data, String origin, @Nullable String secret) throws IOException {
    if (!isCache(data)) {
      data.setMode(0755);
      CacheMessages.Add add =
          secret == null
              ? new CacheMessages.Add(data.commit(), resolve(origin).toString(), null, null, null)
              : new CacheMessages.Add(
                  data.commit(), origin, null, true, BucketSecret.in(secrets, secret).access());
      var _ = mount.ask(ControlCommand.CACHE_ADD, add);
    }
    if (secret != null) {
      login(data, secret);
    }
    long inode = data.commit();
    CacheMessages.Import state =
        mount.ask(ControlCommand.CACHE_REFRESH, new CacheMessages.Refresh(inode, 0));
    while (!state.finished()) {
      LockSupport.parkNanos(POLL_NANOS);
      state =
          mount.ask(ControlCommand.CACHE_REFRESH, new CacheMessages.Refresh(inode, state.host()));
    }
    if (state.failed() > 0) {
      throw new IOException(
          "a part of origin " + origin + " cannot be read: " + String.join("; ", state.remarks()));
    }
  }

  void login(Directory data, String secret) throws IOException {
    AccessKeys keys = BucketSecret.in(secrets, secret).keys();
    if (!keys.equals(AccessKeys.NONE)) {
      var _ =
          mount.ask(
              ControlCommand.CACHE_LOGIN, new CacheMessages.Login(data.commit(), null, null, keys));
    }
  }

  private Path resolve(String origin) throws IOException {
    Path path = origins.resolve(origin);
    if (!Files.isDirectory(path)
        || !Files.isDirectory(origins)
        || !path.toRealPath().startsWith(origins.toRealPath())
        || Files.isSameFile(path, origins)) {
      throw new IllegalArgumentException(
          "origin '"
              + origin
              + "' is no directory below "
              + origins
              + ": name one of the chart's origins");
    }
    return path.toRealPath();
  }

  /** Leaves an ordinary directory. */
  void remove(Directory data) throws IOException {
    boolean finished = !isCache(data);
    while (!finished) {
      finished =
          mount
              .ask(ControlCommand.CACHE_REMOVE, new CacheMessages.Remove(data.commit()))
              .finished();
    }
  }
}
