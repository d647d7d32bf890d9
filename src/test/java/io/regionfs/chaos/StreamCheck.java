package io.regionfs.chaos;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A file that is read has every write that had returned, although its writer has not closed it. It
 * may have a mark instead only after a loss of power. The programs compare the bytes themselves.
 */
final class StreamCheck implements Check {
  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    List<String> findings = new ArrayList<>(findings(calls));
    calls.stream()
        .filter(call -> call.isDone() && call.answer().contains("marked"))
        .forEach(call -> findings.add("writes were lost, but no host was: " + call));
    Map<String, List<Call>> writes = writes(calls);
    for (String line : new String(left, StandardCharsets.UTF_8).lines().toList()) {
      String[] file = line.split(" ", 2);
      check(writes.get(file[0]), Long.parseLong(file[1]), Long.MAX_VALUE, line, findings);
    }
    return findings;
  }

  @Override
  public List<String> findings(List<Call> calls) {
    List<String> findings = new ArrayList<>(new SealedCheck().findings(calls));
    Map<String, List<Call>> writes = writes(calls);
    for (Call read : calls) {
      List<String> file = read.answer();
      if (read.is("follow") && read.isDone() && file.size() == 2 && !file.contains("marked")) {
        check(writes.get(file.get(0)), Long.parseLong(file.get(1)), read.start(), read, findings);
      }
    }
    return findings;
  }

  private static Map<String, List<Call>> writes(List<Call> calls) {
    return calls.stream()
        .filter(call -> !call.is("follow"))
        .collect(Collectors.groupingBy(call -> call.request().get(1)));
  }

  /** A sync that fails has reported the loss, and has accepted it. */
  private static void check(
      @Nullable List<Call> writes, long size, long seenAt, Object reader, List<String> findings) {
    if (writes == null || writes.stream().anyMatch(call -> call.is("sync") && !call.isDone())) {
      return;
    }
    writes.stream()
        .filter(call ->
            call.isDone() && call.end() < seenAt && Long.parseLong(call.answer().getFirst()) > size)
        .findFirst()
        .ifPresent(call -> findings.add(reader + " lacks " + call));
  }
}
