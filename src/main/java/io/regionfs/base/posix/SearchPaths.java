package io.regionfs.base.posix;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;

/**
 * The variables by which a process finds programs, libraries and room for temporary files. A job
 * may point them into its mount. A process that starts or ends the node would there wait for it.
 */
public final class SearchPaths {
  private SearchPaths() {}

  /** Removes the directories in a mount. It compares names, because the mount may not answer. */
  public static void keepOutOf(Path mountPoint, Map<String, String> environment) {
    for (String name : List.of("PATH", "LD_LIBRARY_PATH", "TMPDIR")) {
      List<String> entries = List.of(environment.getOrDefault(name, "").split(":", -1));
      List<String> outside =
          entries.stream()
              .filter(entry -> !Path.of(entry).normalize().startsWith(mountPoint))
              .toList();
      if (outside.isEmpty()) {
        environment.remove(name);
      } else if (!outside.equals(entries)) {
        environment.put(name, String.join(":", outside));
      }
    }
  }
}
