package io.regionfs.chaos;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Each name that all hosts want is won by one of them. Names that a host has for itself are where
 * it last put them.
 */
final class NameCheck implements Check {
  private static final String NOWHERE = "";

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    Set<String> there =
        new HashSet<>(List.of(new String(left, StandardCharsets.UTF_8).split("\n")));
    List<String> findings = new ArrayList<>();
    Map<String, List<Call>> claims = new HashMap<>();
    Map<String, List<Call>> own = new HashMap<>();
    for (Call call : calls) {
      String name = call.request().get(1);
      if (call.is("claim")) {
        claims.computeIfAbsent(name, n -> new ArrayList<>()).add(call);
      } else {
        own.computeIfAbsent(name.replace("moved-", ""), n -> new ArrayList<>()).add(call);
      }
    }
    claims.forEach((name, its) -> checkClaim(its, there.contains(name), findings));
    own.forEach((name, its) -> checkOwn(name, its, there, findings));
    return findings;
  }

  private static void checkClaim(List<Call> claims, boolean there, List<String> findings) {
    List<Call> won = claims.stream().filter(Call::isDone).toList();
    boolean perhaps = claims.stream().anyMatch(c -> c.outcome() == Call.Outcome.UNKNOWN);
    if (won.size() > 1) {
      findings.add("won twice: " + won);
    } else if (!won.isEmpty() && !there) {
      findings.add("lost: " + won);
    } else if (won.isEmpty() && !perhaps) {
      findings.add("won by nobody: " + claims);
    }
  }

  /** Follows the places where a file can be after each of its calls. */
  private static void checkOwn(
      String name, List<Call> calls, Set<String> there, List<String> findings) {
    Set<String> places = Set.of(NOWHERE);
    for (Call call : calls) {
      String from = call.is("make") ? NOWHERE : call.request().get(1);
      String to = call.is("remove") ? NOWHERE : call.request().get(call.request().size() - 1);
      Set<String> next = new HashSet<>(call.isDone() ? Set.of() : places);
      if (call.outcome() == Call.Outcome.REFUSED) {
        next.remove(from);
      } else if (places.contains(from)) {
        next.add(to);
      }
      if (next.isEmpty()) {
        findings.add("nobody else uses this name: " + call);
        return;
      }
      places = next;
    }
    boolean atFirst = there.contains(name);
    boolean moved = there.contains("moved-" + name);
    if ((atFirst && moved)
        || !places.contains(atFirst ? name : moved ? "moved-" + name : NOWHERE)) {
      findings.add(
          "%s is%s there, and moved-%s is%s, after %s"
              .formatted(name, atFirst ? "" : " not", name, moved ? "" : " not", calls.getLast()));
    }
  }
}
