package io.regionfs.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.posix.TerminalText;
import io.regionfs.daemon.LaunchSpec;
import io.regionfs.daemon.admin.NodeStatus.Trouble;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Makes one line of each trouble, however long it lasts and however its figures change. A host
 * joins its troubles by semicolons, so each such clause counts as one. Hosts that get a known
 * trouble later are named together at the end. Thread-safe.
 */
final class TroubleLines {
  private static final String PREFIX = "trouble: ";
  private static final String BETWEEN_CLAUSES = "; ";

  /** A count or size with its unit or noun, but no number within a path or name. */
  private static final Pattern FIGURE = Pattern.compile("(?<!\\S)\\d[\\d.,]*(?: \\w+|%)");

  /** The hosts of each clause that has been said, by its text without figures. */
  @GuardedBy("this")
  private final Map<String, Set<String>> said = new HashMap<>();

  /** By the same keys. */
  @GuardedBy("this")
  private final Map<String, Further> further = new LinkedHashMap<>();

  private record Further(String clause, Set<String> hosts) {}

  /**
   * @param remarks what has been said of hosts already
   */
  TroubleLines(List<String> remarks) {
    for (String remark : remarks) {
      for (String clause : remark.split(BETWEEN_CLAUSES, -1)) {
        said.put(keyOf(clause), new HashSet<>());
      }
    }
  }

  private static String keyOf(String clause) {
    return FIGURE.matcher(clause).replaceAll("#");
  }

  /** The lines for what is new among the present troubles. */
  synchronized List<String> newOf(List<Trouble> troubles) {
    Map<String, Set<String>> fresh = new HashMap<>();
    Map<String, List<Trouble>> alike = new LinkedHashMap<>();
    for (Trouble trouble : troubles) {
      List<String> clauses = new ArrayList<>();
      for (String clause : trouble.text().split(BETWEEN_CLAUSES, -1)) {
        Set<String> hosts = said.get(keyOf(clause));
        if (hosts == null) {
          fresh.computeIfAbsent(keyOf(clause), key -> new HashSet<>()).add(trouble.host());
          clauses.add(clause);
        } else if (!hosts.isEmpty() && hosts.add(trouble.host())) {
          further
              .computeIfAbsent(keyOf(clause), key -> new Further(clause, new LinkedHashSet<>()))
              .hosts
              .add(trouble.host());
        }
      }
      if (!clauses.isEmpty()) {
        String text = String.join(BETWEEN_CLAUSES, clauses);
        alike
            .computeIfAbsent(keyOf(text), key -> new ArrayList<>())
            .add(new Trouble(trouble.host(), text, trouble.cure(), trouble.remedies()));
      }
    }
    said.putAll(fresh);
    return alike.values().stream().map(TroubleLines::line).toList();
  }

  /**
   * Has the first host's figures. Commands and logs are no remedy, because they end with the job.
   */
  private static String line(List<Trouble> alike) {
    Trouble first = alike.get(0);
    String hosts = Reporter.some(alike.stream().map(Trouble::host).distinct().toList());
    StringBuilder line = new StringBuilder(PREFIX);
    line.append(hosts.isEmpty() ? "" : hosts + ": ").append(first.text());
    first.remedies().stream()
        .filter(remedy -> remedy.command() == null && !remedy.text().endsWith(LaunchSpec.LOG_FILE))
        .forEach(remedy -> line.append(BETWEEN_CLAUSES).append(remedy.text()));
    return TerminalText.escape(line);
  }

  /** The lines for the hosts that {@link #newOf} has left out. */
  synchronized List<String> ofFurtherHosts() {
    return further.values().stream()
        .map(one -> PREFIX + "later also " + Reporter.some(one.hosts) + ": " + one.clause)
        .map(TerminalText::escape)
        .toList();
  }
}
