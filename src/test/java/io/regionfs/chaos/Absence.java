package io.regionfs.chaos;

import java.util.List;

/**
 * A host could not renew its lease for a while, and what that excuses. Times are of the clock of
 * the ledgers.
 */
record Absence(int host, long begin, long end) {
  /**
   * Calls of {@link Work#CACHED}. A file that the host had open may have been removed and freed
   * meanwhile, so the errors of its descriptors say nothing. What they read still has to be right.
   */
  List<Call> ofOpenFiles(List<Call> calls) {
    return calls.stream()
        .map(call ->
            isExcused(call)
                ? new Call(
                    host, call.start(), call.end(), call.request(), call.outcome(), List.of())
                : call)
        .toList();
  }

  private boolean isExcused(Call call) {
    return call.host() == host
        && !call.isDone()
        && (call.is("read") || call.is("load"))
        && call.argument(3) < end
        && call.end() > begin;
  }
}
