package io.regionfs.copy.persist;

import io.regionfs.copy.archive.MountAttributes;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Matches the hosts of a generation with those of another cluster, in the order in which launchers
 * give out ranks.
 */
final class HostOrder {
  private static final Pattern NUMBER = Pattern.compile("\\d{1,18}");

  private HostOrder() {}

  /** Distinct and sorted, with gpu9 before gpu10. */
  static List<String> of(Stream<String> names) {
    return names
        .filter(name -> !name.isEmpty())
        .distinct()
        .sorted(Comparator.comparing(HostOrder::padded))
        .toList();
  }

  private static String padded(String name) {
    return NUMBER
        .matcher(name)
        .replaceAll(number -> "0".repeat(18 - number.group().length()) + number.group());
  }

  /** The present host for each former one. Empty if there is nothing to spread. */
  static Map<String, String> successors(List<String> former, List<MountAttributes.Host> hosts) {
    List<String> present = of(hosts.stream().map(MountAttributes.Host::name));
    Map<String, String> successors = new HashMap<>();
    if (former.size() > 1 && present.size() > 1) {
      List<String> chosen = present.containsAll(former) ? former : present;
      for (int i = 0; i < former.size(); i++) {
        successors.put(former.get(i), chosen.get(i % chosen.size()));
      }
    }
    return successors;
  }
}
