package io.regionfs.copy.archive;

import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.FilesAt;
import io.regionfs.base.posix.SystemCallException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Whom the files of a generation or an archive may admit. Each directory precedes its entries. */
public final class Audiences {
  private Audiences() {}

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
    Audience copy = hasAcl ? Audience.EVERYBODY : Audience.ofSource(file);
    return file.withMode(file.mode() & above(root).limit(copy));
  }

  private static Audience above(int root) {
    Audience reach = Audience.EVERYBODY;
    try {
      if (!MountAttributes.isInMount(root)) {
        return reach;
      }
      FileStat below = FilesAt.stat(root, ".");
      for (String path = ".."; ; path += "/..") {
        FileStat stat = FilesAt.stat(root, path);
        if (stat.filesystem() != below.filesystem() || stat.inode() == below.inode()) {
          return reach;
        }
        reach = reach.through(Audience.ofSource(root, path));
        below = stat;
      }
    } catch (SystemCallException e) {
      return Audience.NOBODY; // a directory above refuses even this user, or its host is lost
    }
  }

  /** A stored file can lie outside of its directory, so no directory of the target protects it. */
  public static Map<String, Audience> byName(List<ArchivedFile> files) {
    Map<String, Audience> all = new HashMap<>();
    for (ArchivedFile file : files) {
      Audience directory =
          file.name().isEmpty()
              ? Audience.EVERYBODY
              : all.getOrDefault(FileNames.parent(file.name()), Audience.NOBODY);
      all.put(file.name(), Audience.ofSource(file).through(directory));
    }
    return all;
  }

  /** For a manifest or a plan, which tells the names, attributes and checksums of all files. */
  public static Audience ofListing(List<ArchivedFile> files) {
    return byName(files).values().stream()
        .map(one -> one.who(Audience.READ))
        .reduce(Audience.EVERYBODY, Audience::and);
  }
}
