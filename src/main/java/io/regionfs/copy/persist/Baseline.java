package io.regionfs.copy.persist;

import static io.regionfs.copy.persist.Lists.setOf;

import io.regionfs.copy.archive.ArchivePaths;
import io.regionfs.copy.persist.DirectoryActivity.Seen;
import java.time.Instant;
import java.util.List;
import java.util.Set;

/** The last generation at rest, with which the rules compare each look at the directory. */
final class Baseline {
  static final Baseline NONE = new Baseline(Manifest.NONE);

  private final List<Manifest.Entry> files;
  private final Set<String> names;
  private final Set<Instant> times;

  Baseline(Manifest manifest) {
    files = manifest.files();
    names = setOf(manifest.entries(), Manifest.Entry::name);
    times = setOf(files, entry -> entry.file().modified());
  }

  List<Manifest.Entry> files() {
    return files;
  }

  Set<String> names() {
    return names;
  }

  /** Whether the baseline lacks this name. */
  boolean isNew(String name) {
    return !name.isEmpty() && !names.contains(name);
  }

  boolean isNewAndNumbered(String directory) {
    return isNew(directory) && ArchivePaths.isNumbered(directory);
  }

  /**
   * Whether the baseline lacks these contents. Its time tells a file from its successor, also after
   * a rename or a load.
   */
  boolean isFresh(Seen file) {
    return !times.contains(file.modified);
  }

  boolean isFresh(Manifest.Entry stored) {
    return !times.contains(stored.file().modified());
  }
}
