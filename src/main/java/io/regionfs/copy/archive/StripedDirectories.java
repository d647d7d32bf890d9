package io.regionfs.copy.archive;

import java.util.HashSet;
import java.util.Set;

/** Remembers the saved directories whose new files are striped. */
public final class StripedDirectories {
  private final Set<String> names = new HashSet<>();

  /** Marks a file that is not striped although its directory is. The directory must come first. */
  public ArchivedFile mark(ArchivedFile file) {
    if (file.isDirectory() && file.xattrs().containsKey(PlacementAttributes.STRIPE)) {
      names.add(file.name());
    }
    return file.isFile()
            && file.stripes() == null
            && names.contains(ArchivePaths.parent(file.name()))
        ? file.withStripes(PlacementAttributes.NO_STRIPES)
        : file;
  }
}
