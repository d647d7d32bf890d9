package io.regionfs.origin;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Keeps symbolic links within a cache. A link's target becomes some ".." that stay below the top,
 * followed by names only. Unless the cache keeps the other links too, no chain of them leads out.
 */
final class LinkTargets {
  private LinkTargets() {}

  /**
   * The target for a link that may lead out of the origin. A relative one still starts at the
   * origin.
   */
  static String asAtOrigin(String origin, String directory, String target) {
    return target.startsWith("/")
        ? target
        : "/" + String.join("/", OriginDirectory.names(origin + "/" + directory + "/" + target));
  }

  /**
   * The target in the cache; null if the link may lead out of the origin.
   *
   * @param origin absolute, without symbolic links
   * @param directory the link's, from the origin
   */
  static @Nullable String within(String origin, String directory, String target) {
    List<String> top = OriginDirectory.names(origin);
    List<String> from = OriginDirectory.names(origin + "/" + directory);
    List<String> to = new ArrayList<>(target.startsWith("/") ? List.of() : from);
    boolean descended = false;
    for (String name : OriginDirectory.names(target)) {
      if (!name.equals("..")) {
        to.add(name);
        descended = true;
      } else if (descended) {
        return null; // the name before may be a link itself
      } else if (!to.isEmpty()) {
        to.remove(to.size() - 1);
      }
    }
    int common = 0;
    while (common < Math.min(from.size(), to.size()) && from.get(common).equals(to.get(common))) {
      common++;
    }
    if (common < top.size()) {
      return null;
    }
    List<String> way = new ArrayList<>(Collections.nCopies(from.size() - common, ".."));
    way.addAll(to.subList(common, to.size()));
    return way.isEmpty() ? "." : String.join("/", way);
  }
}
