package io.regionfs.kubernetes.csi;

import io.grpc.Status;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.daemon.admin.ControlCommand;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;

/**
 * Finds persistent volumes by their ids: the name of a volume in /volumes, or the path of any
 * directory, which is never deleted.
 */
record Claims(HostMount mount, Volumes provisioned) {
  Claims(HostMount mount, CacheVolumes caches) {
    this(mount, new Volumes(mount, List.of("volumes"), ControlCommand.QUOTA_SET, caches));
  }

  /** The caller closes the result. */
  Directory open(String id) throws IOException {
    if (!CsiCallRunner.required(id, "volume_id").startsWith("/")) {
      return provisioned.open(id);
    }
    List<String> names =
        Stream.of(RawNames.of(id).split("/", -1)).filter(name -> !name.isEmpty()).toList();
    if (names.contains("..") || id.contains("\0")) {
      throw new IllegalArgumentException("a volume's path cannot have '..' or NUL");
    }
    try {
      return mount.open(names);
    } catch (SystemCallException e) {
      if (Directory.isMissing(e)) {
        throw CsiCallRunner.refusal(
            Status.NOT_FOUND, id + " is no directory in RegionFS, or has a symlink in its path");
      }
      throw e;
    }
  }
}
