package io.regionfs.chaos;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Each addition gives a number that no other was told to have written. */
final class CounterCheck implements Check {
  @Override
  public List<String> findings(List<Call> calls) {
    List<String> findings = new ArrayList<>();
    Map<Long, Call> byNumber = new HashMap<>();
    for (Call call : calls) {
      Call other = call.isDone() ? byNumber.put(number(call), call) : null;
      if (other != null) {
        findings.add("counted twice: " + other + " and " + call);
      }
    }
    return findings;
  }

  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    List<String> findings = findings(calls);
    List<Call> done = calls.stream().filter(Call::isDone).toList();
    long there =
        left.length < Long.BYTES
            ? -1
            : ByteBuffer.wrap(left).order(ByteOrder.LITTLE_ENDIAN).getLong();
    done.stream()
        .max(Comparator.comparingLong(CounterCheck::number))
        .filter(highest -> there < number(highest))
        .ifPresent(
            highest -> findings.add("the counter is " + there + " in the end, after " + highest));
    long unknown = calls.stream().filter(c -> c.outcome() == Call.Outcome.UNKNOWN).count();
    if (there > done.size() + unknown) {
      findings.add(
          "the counter is %d in the end, after %d additions and %d that may have been"
              .formatted(there, done.size(), unknown));
    }
    return findings;
  }

  private static long number(Call call) {
    return Long.parseLong(call.answer().get(0));
  }
}
