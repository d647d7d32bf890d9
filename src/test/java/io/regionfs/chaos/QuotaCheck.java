package io.regionfs.chaos;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Programs make and remove files under a quota that is too small for all. At no time are more files
 * or pages acknowledged than it allows. Each name is made once.
 */
final class QuotaCheck implements Check {
  static final int MOST_FILES = 8;
  static final int MOST_PAGES = 32;
  static final int PAGE_BYTES = 4096;

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    List<String> findings = new ArrayList<>(findings(calls));
    List<String> there = new String(left, StandardCharsets.UTF_8).lines().toList();
    Map<String, Long> removals = removals(calls);
    for (Call call : calls) {
      String name = call.request().get(1);
      if (call.isDone() && call.is("fill") && !removals.containsKey(name)) {
        if (!there.contains(name + " " + call.argument(2) * PAGE_BYTES)) {
          findings.add("lost, or of another size: " + call);
        }
      } else if (call.isDone() && call.is("remove")) {
        if (there.stream().anyMatch(line -> line.startsWith(name + " "))) {
          findings.add("still there: " + call);
        }
      }
    }
    if (there.size() > MOST_FILES) {
      findings.add(there.size() + " files are there in the end");
    }
    return findings;
  }

  /** A file is certainly there from the end of its making to the start of its first removal. */
  @Override
  public List<String> findings(List<Call> calls) {
    Map<String, Long> removals = removals(calls);
    List<Call> made =
        calls.stream()
            .filter(call -> call.isDone() && call.is("fill"))
            .sorted(Comparator.comparingLong(Call::end))
            .toList();
    List<String> findings = new ArrayList<>();
    Map<String, Long> pagesByName = new TreeMap<>();
    for (Call call : made) {
      pagesByName.keySet().removeIf(n -> removals.getOrDefault(n, Long.MAX_VALUE) <= call.end());
      pagesByName.put(call.request().get(1), call.argument(2));
      long pages = pagesByName.values().stream().mapToLong(Long::longValue).sum();
      if (pages > MOST_PAGES || pagesByName.size() > MOST_FILES) {
        findings.add("over the quota with the pages " + pagesByName + ", after " + call);
      }
    }
    return findings;
  }

  /** When the first attempt to remove each name began. */
  private static Map<String, Long> removals(List<Call> calls) {
    Map<String, Long> removals = new HashMap<>();
    calls.stream()
        .filter(call -> call.is("remove"))
        .forEach(call -> removals.putIfAbsent(call.request().get(1), call.start()));
    return removals;
  }
}
