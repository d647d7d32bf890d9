package io.regionfs.chaos;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/**
 * No cache shows an old state. An open finds the file that had the name at some moment of the call.
 * A read, also through an old descriptor or a refreshed mapping, finds the size and blocks that the
 * file had at some moment of the call. A file that is open stays readable without a name.
 *
 * <p>Each name has one writer, whose calls say what the file is afterwards (cached.py).
 */
final class CachedCheck implements Check {
  private static final int BLOCK_BYTES = 3000;
  private static final String NONE = "none";
  private static final String ZEROS = "0";
  private static final Set<String> GONE = Set.of("ESTALE", "ENOENT");

  @Override
  public List<String> findings(List<Call> calls) {
    Map<String, List<Call>> changes = changes(calls);
    List<String> findings = new ArrayList<>();
    for (Call call : calls) {
      String name = call.request().get(1);
      boolean held = call.is("read") || call.is("load");
      if (held && call.answer().stream().anyMatch(GONE::contains)) {
        findings.add("an open file is gone: " + call);
      } else if (call.isDone() && (held || call.is("open"))) {
        String file = call.answer().get(0);
        List<Call> naming = possible(changes.getOrDefault(name, List.of()), call);
        List<Call> writing = possible(changes.getOrDefault(name + " " + file, List.of()), call);
        if (!held && !mayHave(naming, call, file)) {
          findings.add("another file: " + call + ", after " + naming);
        } else if (!file.equals(NONE) && !isExplained(call, writing)) {
          findings.add("other bytes or another size: " + call + ", after " + writing);
        }
      }
    }
    return findings;
  }

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    List<String> findings = findings(calls);
    List<String> listed = new String(left, StandardCharsets.UTF_8).lines().toList();
    Call end = new Call(0, Long.MAX_VALUE, Long.MAX_VALUE, List.of(), Call.Outcome.DONE, List.of());
    changes(calls)
        .forEach((name, its) -> {
          List<Call> naming = possible(its, end);
          boolean right =
              listed.contains(name)
                  ? naming.stream().anyMatch(call -> call.is("replace"))
                  : mayHave(naming, end, NONE);
          if (!name.contains(" ") && !right) {
            findings.add(name + " is listed wrongly in the end, after " + naming);
          }
        });
    return findings;
  }

  /** The changes of each name under "NAME", and those of each file under "NAME FILE". */
  private static Map<String, List<Call>> changes(List<Call> calls) {
    Map<String, List<Call>> changes = new HashMap<>();
    for (Call call : calls) {
      String name = call.request().get(1);
      if (call.is("replace") || call.is("remove")) {
        changes.computeIfAbsent(name, key -> new ArrayList<>()).add(call);
      }
      if (call.is("replace") || call.is("write")) {
        String file = name + " " + call.request().get(2);
        changes.computeIfAbsent(file, key -> new ArrayList<>()).add(call);
      }
    }
    return changes;
  }

  /**
   * The changes whose result a reader may find: the last one that was acknowledged before the
   * reader began, and those that began after that one and before the reader ended.
   */
  private static List<Call> possible(List<Call> changes, Call reader) {
    int first = 0;
    int end = 0;
    for (; end < changes.size() && changes.get(end).start() < reader.end(); end++) {
      if (isBefore(changes.get(end), reader)) {
        first = end;
      }
    }
    return changes.subList(first, end);
  }

  private static boolean isBefore(Call change, Call reader) {
    return change.isDone() && change.end() < reader.start();
  }

  private static boolean mayHave(List<Call> naming, Call reader, String file) {
    if (file.equals(NONE)) {
      return naming.isEmpty()
          || !isBefore(naming.get(0), reader)
          || naming.stream().anyMatch(call -> call.is("remove"));
    }
    return naming.stream()
        .anyMatch(call -> call.is("replace") && call.request().get(2).equals(file));
  }

  private static boolean isExplained(Call reader, List<Call> writing) {
    List<List<String>> states = writing.stream().map(call -> blocks(call.request())).toList();
    int fewest = states.stream().mapToInt(List::size).min().orElse(-1);
    int most = states.stream().mapToInt(List::size).max().orElse(-1);
    long size = Long.parseLong(reader.answer().get(1));
    long length = Long.parseLong(reader.answer().get(2));
    long shortest = reader.is("load") ? 0 : fewest; // a mapping may be shorter than its file
    if (size < (long) fewest * BLOCK_BYTES
        || length < shortest * BLOCK_BYTES
        || Math.max(size, length) > (long) most * BLOCK_BYTES) {
      return false;
    }
    List<String> found = length == 0 ? List.of() : blocks(reader.answer());
    for (int i = 0; i < found.size(); i++) {
      int block = i;
      // Truncation clears the last page, and a mapping shows zeros behind the end.
      boolean zeros = block >= fewest && (reader.is("load") || shrinks(states));
      if (!Stream.of(found.get(block).split("\\+", -1))
          .allMatch(number -> (zeros && number.equals(ZEROS)) || has(states, block, number))) {
        return false;
      }
    }
    return true;
  }

  private static boolean shrinks(List<List<String>> states) {
    for (int i = 1; i < states.size(); i++) {
      if (states.get(i).size() < states.get(i - 1).size()) {
        return true;
      }
    }
    return false;
  }

  private static boolean has(List<List<String>> states, int block, String number) {
    return states.stream()
        .anyMatch(state -> block < state.size() && state.get(block).equals(number));
  }

  private static List<String> blocks(List<String> words) {
    return List.of(words.get(3).split(",", -1));
  }
}
