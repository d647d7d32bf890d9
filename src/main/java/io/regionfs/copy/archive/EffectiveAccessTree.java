package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The {@link EffectiveAccess} of each file of a generation or an archive. Each directory precedes
 * its entries.
 */
public final class EffectiveAccessTree {
  private EffectiveAccessTree() {}

  /**
   * A copy lacks the mount's directories above its top, so the top has to refuse whom those refuse.
   * Other files are returned as they are.
   *
   * @param root the descriptor of the top
   */
  public static ArchivedFile closedIfTop(int root, ArchivedFile file) {
    if (!file.name().isEmpty()) {
      return file;
    }
    boolean hasAcl = file.xattrs().containsKey(ArchivedXattrs.ACCESS_ACL);
    EffectiveAccess copy = hasAcl ? EffectiveAccess.EVERYBODY : EffectiveAccess.ofSource(file);
    return file.withMode(file.mode() & above(root).limit(copy));
  }

  private static EffectiveAccess above(int root) {
    EffectiveAccess reach = EffectiveAccess.EVERYBODY;
    try {
      if (!MountAttributes.isInMount(root)) {
        return reach;
      }
      FileStat below = AtSyscalls.stat(root, ".");
      for (String path = ".."; ; path += "/..") {
        FileStat stat = AtSyscalls.stat(root, path);
        if (stat.filesystem() != below.filesystem() || stat.inode() == below.inode()) {
          return reach;
        }
        reach = reach.through(EffectiveAccess.ofSource(root, path));
        below = stat;
      }
    } catch (SystemCallException e) {
      return EffectiveAccess
          .NOBODY; // a directory above refuses even this user, or its host is lost
    }
  }

  /** A stored file can lie outside of its directory, so no directory of the target protects it. */
  public static Map<String, EffectiveAccess> byName(List<ArchivedFile> files) {
    Map<String, EffectiveAccess> all = new HashMap<>();
    for (ArchivedFile file : files) {
      EffectiveAccess directory =
          file.name().isEmpty()
              ? EffectiveAccess.EVERYBODY
              : all.getOrDefault(ArchivePaths.parent(file.name()), EffectiveAccess.NOBODY);
      all.put(file.name(), EffectiveAccess.ofSource(file).through(directory));
    }
    return all;
  }

  /** For a manifest or a plan, which tells the names, attributes and checksums of all files. */
  public static EffectiveAccess ofListing(List<ArchivedFile> files) {
    return byName(files).values().stream()
        .map(one -> one.who(EffectiveAccess.READ))
        .reduce(EffectiveAccess.EVERYBODY, EffectiveAccess::and);
  }
}
