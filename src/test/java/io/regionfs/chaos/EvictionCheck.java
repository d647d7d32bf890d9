package io.regionfs.chaos;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Programs store files in a directory that evicts, and read those of all hosts. A file there is
 * whole or gone. It stays for good when it was renamed out.
 */
final class EvictionCheck implements Check {
  static final int MOST_FILES = 24;
  static final int MOST_BYTES = 96 * QuotaCheck.PAGE_BYTES;

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    List<String> findings = new ArrayList<>(findings(calls));
    List<String> there = new String(left, StandardCharsets.UTF_8).lines().toList();
    for (Call call : calls) {
      if (call.is("keep")
          && call.isDone()
          && !there.contains("kept/" + String.join(" ", call.answer()))) {
        findings.add("gone, although it had left the directory: " + call);
      }
    }
    return findings;
  }

  @Override
  public List<String> findings(List<Call> calls) {
    return calls.stream()
        .filter(call -> call.answer().contains("wrong"))
        .map(call -> "other bytes than were stored: " + call)
        .toList();
  }
}
