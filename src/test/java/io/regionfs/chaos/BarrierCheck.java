package io.regionfs.chaos;

import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * All parties of a barrier's round pass, or none does, and none passes before all have arrived. A
 * call is "meet PARTIES", and its answer "passed ROUND INDEX" or "broken ROUND".
 */
final class BarrierCheck implements Check {
  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    return findings(calls);
  }

  @Override
  public List<String> findings(List<Call> calls) {
    List<Call> unknown = calls.stream().filter(c -> c.outcome() == Call.Outcome.UNKNOWN).toList();
    List<String> findings = new ArrayList<>();
    calls.stream()
        .filter(Call::isDone)
        .collect(Collectors.groupingBy(c -> c.answer().get(1), TreeMap::new, Collectors.toList()))
        .values()
        .stream()
        .filter(round -> round.stream().anyMatch(BarrierCheck::hasPassed))
        .forEach(round -> checkPassed(round, unknown, findings));
    return findings;
  }

  private static void checkPassed(List<Call> round, List<Call> unknown, List<String> findings) {
    if (!round.stream().allMatch(BarrierCheck::hasPassed)) {
      findings.add("a round has passed and is broken: " + round);
      return;
    }
    if (round.stream().map(call -> call.answer().get(2)).distinct().count() < round.size()) {
      findings.add("two parties have one index: " + round);
    }
    long firstEnd = round.stream().mapToLong(Call::end).min().orElseThrow();
    long known = round.stream().filter(call -> call.start() < firstEnd).count();
    long possible = unknown.stream().filter(call -> call.start() < firstEnd).count();
    if (known < round.size() || known + possible < round.get(0).argument(1)) {
      findings.add("a party has passed before all had arrived: " + round);
    }
  }

  private static boolean hasPassed(Call call) {
    return call.answer().get(0).equals("passed");
  }
}
