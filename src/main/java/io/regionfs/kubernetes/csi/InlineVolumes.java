package io.regionfs.kubernetes.csi;

import io.regionfs.base.model.FileHealth;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.QuotaMessages;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * The volumes that end with their pods, in /inline/HOST. That directory's quota limits them
 * together. Thread-safe.
 */
public final class InlineVolumes {
  private static final String TOP = "inline";

  private final HostMount mount;
  private final CacheVolumes caches;
  private final long mostBytes;

  /** The directory that has got the quota. A host that was forgotten makes another one. */
  private volatile long limited;

  /**
   * @param mostBytes of all inline volumes of this host
   */
  InlineVolumes(HostMount mount, CacheVolumes caches, long mostBytes) {
    this.mount = mount;
    this.caches = caches;
    this.mostBytes = mostBytes;
  }

  private Volumes of(String host) {
    return new Volumes(mount, List.of(TOP, host), ControlCommand.QUOTA_COMMIT, caches);
  }

  private void prepare() throws IOException {
    try (Directory own = mount.make(List.of(TOP, mount.host()))) {
      if (own.stat().inode() != limited) {
        long inode = own.commit();
        var _ =
            mount.ask(
                ControlCommand.QUOTA_SET,
                new QuotaMessages.SetLimits(null, mostBytes, null, inode));
        limited = inode;
      }
    }
  }

  /** Makes the volume unless it exists. The caller closes the result. */
  Directory open(String id, Parameters parameters, Path target) throws IOException {
    if (parameters.size() > mostBytes) {
      throw new IllegalArgumentException(
          "a node's inline volumes may have "
              + SizeFormat.format(mostBytes)
              + " together: give a smaller size, or use a claim");
    }
    prepare();
    Volumes own = of(mount.host());
    if (!MountTable.now().contains(target) && hasLostFiles(own, id)) {
      own.delete(id); // after a reboot the pod begins anew, as with an emptyDir in memory
    }
    own.create(id, parameters.size(), parameters, target.toString());
    return own.open(id);
  }

  private boolean hasLostFiles(Volumes own, String id) throws IOException {
    Volumes.Mark mark = own.find(id);
    if (mark == null || !mark.complete()) {
      return false;
    }
    try (Directory data = own.open(id)) {
      return mount.countUnreadable(data).containsKey(FileHealth.LOST);
    }
  }

  /** Does nothing unless this is the inline volume of that target. */
  void delete(String id, Path target) throws IOException {
    Volumes.Mark mark = of(mount.host()).find(id);
    if (mark != null && mark.target().equals(target.toString())) {
      of(mount.host()).delete(id);
    }
  }

  /** Deletes the volumes of pods that the kubelet has removed without a call, as after a reboot. */
  public void sweep() throws IOException {
    prepare();
    for (String id : names(List.of(TOP, mount.host()))) {
      Volumes.Mark mark = of(mount.host()).find(id);
      if (mark != null && Files.notExists(Path.of(mark.target()).resolveSibling("."))) {
        of(mount.host()).delete(id);
      }
    }
  }

  /** The hosts on which a driver has run. */
  public List<String> hosts() throws IOException {
    return names(List.of(TOP));
  }

  public void deleteAllOf(String host) throws IOException {
    for (String id : names(List.of(TOP, host))) {
      of(host).delete(id);
    }
  }

  /** Takes a host without volumes off {@link #hosts}. */
  public void forget(String host) throws IOException {
    try (Directory all = mount.open(List.of(TOP))) {
      all.removeEmpty(host);
    }
  }

  private List<String> names(List<String> path) throws IOException {
    try (Directory directory = mount.make(path)) {
      return directory.names();
    }
  }
}
