package io.regionfs.chaos;

import java.util.List;

/**
 * The programs of sealed.py, persisted.py and {@link Work#REFUSED} know the bytes of each file, and
 * say what is wrong themselves.
 */
final class SealedCheck implements Check {
  @Override
  public List<String> findings(List<Call> calls, byte[] left) {
    return findings(calls);
  }

  @Override
  public List<String> findings(List<Call> calls) {
    return calls.stream()
        .filter(call -> call.isDone() && call.answer().contains("wrong"))
        .map(Call::toString)
        .toList();
  }
}
