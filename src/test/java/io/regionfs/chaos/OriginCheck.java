package io.regionfs.chaos;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * A file of a cache is read in one version that its origin has had, and no host reads an older one
 * than any host has before. The loss of a host is never EIO. After a refresh, the cache has the
 * last versions and the names that programs have made. It never has an excluded name, and lacks
 * only those of the origin that programs have removed. A copy for writing has the origin's bytes.
 */
final class OriginCheck implements Check {
  /** As in origin.py. */
  private static final List<Integer> LINES = List.of(1000, 300_000, 140_000);

  private static final int OLD_FILES = 20;
  private static final int OLD_LINES = 1000;

  /** Makes an origin with version 0 of all files. */
  static void fill(OutsideOrigin origin, int hosts) throws IOException, InterruptedException {
    origin.put("excluded.tmp", "");
    for (int host = 1; host <= hosts; host++) {
      for (int kind = 0; kind < LINES.size(); kind++) {
        String name = host + "-" + kind;
        origin.put(name, (line(name, 0) + "\n").repeat(LINES.get(kind)));
      }
      for (int number = 0; number < OLD_FILES; number++) {
        String name = "old-" + host + "-" + number;
        origin.put(name, (line(name, 0) + "\n").repeat(OLD_LINES));
      }
    }
  }

  private static String line(String name, long version) {
    return "%s %09d".formatted(name, version);
  }

  @Override
  public List<String> findings(List<Call> calls) {
    List<String> findings = new ArrayList<>();
    Set<String> written =
        calls.stream()
            .filter(call -> call.is("replace"))
            .map(call -> call.request().get(1) + " " + call.request().get(2))
            .collect(Collectors.toSet());
    Map<String, List<Call>> reads =
        calls.stream()
            .filter(call -> call.is("read") && call.isDone() && !call.answer().contains("torn"))
            .collect(Collectors.groupingBy(call -> call.request().get(1)));
    for (Call call : calls) {
      String name = call.request().get(1);
      if (call.is("read") && call.answer().contains("EIO")) {
        findings.add("the file was not loaded again: " + call);
      } else if ((call.is("make") || call.is("change")) && call.answer().contains("EROFS")) {
        findings.add("the cache is not writable any more: " + call);
      } else if ((call.is("list") || call.is("make") || call.is("change"))
          && call.isDone()
          && !call.answer().isEmpty()) {
        findings.add("wrong names or bytes: " + call);
      } else if (call.is("read") && call.isDone()) {
        String version = call.answer().get(0);
        if (!version.equals("0") && !written.contains(name + " " + version)) {
          findings.add("no version of the origin: " + call);
        } else if (reads.getOrDefault(name, List.of()).stream()
            .anyMatch(other ->
                other.end() <= call.start()
                    && Long.parseLong(other.answer().get(0)) > Long.parseLong(version))) {
          findings.add("an older version than before: " + call);
        }
      }
    }
    return findings;
  }

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    List<String> findings = findings(calls);
    List<String> lines = new String(left, StandardCharsets.UTF_8).lines().toList();
    lines.stream()
        .filter(name -> name.endsWith(".tmp"))
        .forEach(name -> findings.add("a refresh has imported the excluded " + name));
    calls.stream()
        .filter(call -> call.is("make") && call.isDone() && !lines.contains(call.request().get(1)))
        .forEach(call -> findings.add("not kept by a refresh: " + call));
    calls.stream()
        .filter(call -> call.is("change") && call.isDone() && lines.contains(call.request().get(1)))
        .forEach(call -> findings.add("a removed name of the origin is back: " + call));
    Map<String, Call> last = new TreeMap<>();
    calls.stream()
        .filter(call -> call.is("replace"))
        .forEach(call -> last.put(call.request().get(1), call));
    last.forEach((name, call) -> {
      if (call.isDone() && !lines.contains(line(name, call.argument(2)))) {
        findings.add("not taken over by a refresh: " + call);
      }
    });
    return findings;
  }
}
