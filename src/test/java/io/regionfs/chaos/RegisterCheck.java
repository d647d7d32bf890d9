package io.regionfs.chaos;

import io.regionfs.history.Event;
import io.regionfs.history.Linearizability;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * Whether the history of each register is linearizable. A call without an answer may have had its
 * effect at any moment after its start, or never.
 */
final class RegisterCheck implements Check {
  private static final String NONE = "none";

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    Map<String, List<Event<String>>> byName = new TreeMap<>();
    for (Call call : calls) {
      boolean unknown = call.outcome() == Call.Outcome.UNKNOWN;
      if (call.isDone() || (unknown && !call.is("get"))) {
        byName
            .computeIfAbsent(call.request().get(1), n -> new ArrayList<>())
            .add(
                new Event<>(
                    call.start(),
                    unknown ? Event.NEVER : call.end(),
                    value -> after(call, value),
                    call.toString()));
      }
    }
    Map<String, String> values = new TreeMap<>();
    for (String line : new String(left, StandardCharsets.UTF_8).lines().toList()) {
      int blank = line.indexOf(' ');
      values.put(line.substring(0, blank), line.substring(blank + 1));
    }
    List<String> findings = new ArrayList<>();
    byName.forEach((name, events) -> {
      String last = values.getOrDefault(name, NONE);
      events.add(
          new Event<>(
              Event.NEVER - 2,
              Event.NEVER - 1,
              value -> value.equals(last) ? value : null,
              "in the end: " + last));
      Linearizability.violation(events, NONE)
          .ifPresent(why -> findings.add(name + " is not linearizable: " + why));
    });
    return findings;
  }

  /**
   * @return the value after the call, or null if its answer is wrong with this value before it
   */
  private static @Nullable String after(Call call, String value) {
    boolean isNone = value.equals(NONE);
    String answer = call.isDone() ? call.answer().get(0) : "";
    return switch (call.request().get(0)) {
      case "set" -> call.request().get(2);
      case "make" -> {
        String made = isNone ? call.request().get(2) : value;
        yield isNone == answer.equals("exists") ? null : made;
      }
      case "remove" -> isNone == answer.equals(NONE) ? NONE : null;
      default -> answer.equals(value) ? value : null;
    };
  }
}
