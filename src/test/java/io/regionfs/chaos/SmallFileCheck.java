package io.regionfs.chaos;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Each host makes and removes small files with copies in directories of its own, so only its
 * replicated journal has them at first. A loss of power excuses nothing. Each name is made once,
 * and a file is one line that repeats its name.
 */
final class SmallFileCheck implements Check {
  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    Map<String, String> there =
        new String(left, StandardCharsets.UTF_8)
            .lines()
            .map(line -> line.split(":", 2))
            .collect(
                Collectors.toMap(line -> line[0], line -> line[line.length - 1], String::concat));
    Set<String> maybeRemoved =
        calls.stream()
            .filter(call -> call.is("remove"))
            .map(call -> call.request().get(1))
            .collect(Collectors.toSet());
    List<String> findings = new ArrayList<>();
    for (Call call : calls) {
      String name = call.request().get(1);
      if (call.isDone() && call.is("put") && !maybeRemoved.contains(name)) {
        if (!name.repeat((int) call.argument(2)).equals(there.get(name))) {
          findings.add("lost, or with other bytes: " + call);
        }
      } else if (call.isDone() && call.is("remove") && there.containsKey(name)) {
        findings.add("still there: " + call);
      }
    }
    return findings;
  }
}
