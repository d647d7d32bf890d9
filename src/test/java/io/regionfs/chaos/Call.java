package io.regionfs.chaos;

import java.util.List;
import java.util.Locale;

/**
 * A call of a program, from its ledger.
 *
 * @param start when it was called, by a clock that all programs share
 * @param end when it returned; {@link Long#MAX_VALUE} if it has not
 * @param request its name and arguments
 * @param answer what was read or written, or the error
 */
record Call(
    int host, long start, long end, List<String> request, Outcome outcome, List<String> answer) {
  enum Outcome {
    DONE,
    /** It did not happen. */
    REFUSED,
    /** It may have happened, or may still. */
    UNKNOWN
  }

  boolean is(String name) {
    return request.get(0).equals(name);
  }

  boolean isDone() {
    return outcome == Outcome.DONE;
  }

  /** The same call, if its answer cannot be relied on. */
  Call unknown() {
    return outcome == Outcome.UNKNOWN
        ? this
        : new Call(host, start, end, request, Outcome.UNKNOWN, List.of());
  }

  /** A number among the arguments. */
  long argument(int index) {
    return Long.parseLong(request.get(index));
  }

  @Override
  public String toString() {
    String result = outcome.name().toLowerCase(Locale.ROOT);
    return "host %d: %s: %s"
        .formatted(
            host,
            String.join(" ", request),
            answer.isEmpty() ? result : result + " " + String.join(" ", answer));
  }
}
