package io.regionfs.caching.origin;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.posix.mounts.MountTable.Mount;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/**
 * The types of the filesystems within an origin. Device numbers are used again after an unmount, so
 * an object is for a short time. Safe for use by many threads.
 */
final class Filesystems {
  private static final Pattern WITH_SERVER =
      Pattern.compile("nfs4?|cifs|smb3|afs|gpfs|9p|virtiofs|fuse.*");

  private final Map<Long, Mount> mounts = new ConcurrentHashMap<>();
  private final Map<Long, FileIdentities.Kind> kinds = new ConcurrentHashMap<>();
  private final Map<Long, Set<String>> unsupportedAcls = new ConcurrentHashMap<>();

  /** Asks the first directory of each filesystem which kinds of ACL the filesystem lacks. */
  void learnAcls(int directory, FileStat stat) throws SystemCallException {
    if (!unsupportedAcls.containsKey(stat.filesystem())) {
      Set<String> lacking = new HashSet<>();
      for (String kind : List.of(Acls.POSIX, Acls.NFS4)) {
        if (AtSyscalls.lacksXattr(directory, kind)) {
          lacking.add(kind);
        }
      }
      unsupportedAcls.put(stat.filesystem(), lacking);
    }
  }

  /**
   * @param kind the name of the ACL's attribute
   */
  boolean mayHaveAcl(FileStat file, String kind) {
    return !unsupportedAcls.getOrDefault(file.filesystem(), Set.of()).contains(kind);
  }

  boolean isFuse(FileStat file) {
    return mountOf(file).type().startsWith("fuse");
  }

  /** Whether a server decides who may use the file, by rules that its mode need not show. */
  boolean serverDecides(FileStat file) {
    return WITH_SERVER.matcher(mountOf(file).type()).matches();
  }

  FileIdentities.Kind kindOf(FileStat file) {
    return kinds.computeIfAbsent(
        file.filesystem(),
        numbers -> {
          Mount mount = mountOf(file);
          return FileIdentities.Kind.of(mount.type(), mount.source(), mount.options());
        });
  }

  /** Has an empty type for a device without a mount of its own, such as a subvolume of btrfs. */
  Mount mountOf(FileStat file) {
    return mounts.computeIfAbsent(
        file.filesystem(),
        numbers -> {
          String device = (numbers >>> Integer.SIZE) + ":" + numbers.intValue();
          return MountTable.now().mounts().stream()
              .filter(mount -> mount.device().equals(device))
              .findAny()
              .orElse(new Mount(device, Path.of("/"), "", "", ""));
        });
  }
}
