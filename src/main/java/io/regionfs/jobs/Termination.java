package io.regionfs.jobs;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Sends each process of a command one SIGTERM. A <em>worker</em>, which runs the same program as
 * its parent, gets it only when that has ended: a program that saves at SIGTERM fails if the
 * processes of its loader or pool die meanwhile. Shells pass no signal on, so they have no workers.
 * For one thread.
 */
final class Termination {
  private static final Pattern SHELL = Pattern.compile(".*/([a-z]{0,2}sh|busybox)");

  /** The parent of each worker that has had no signal yet. */
  private final Map<ProcessHandle, ProcessHandle> workers = new HashMap<>();

  void begin(List<ProcessHandle> all, List<ProcessHandle> spared) {
    List<ProcessHandle> chosen = all.stream().filter(Predicate.not(spared::contains)).toList();
    for (ProcessHandle one : chosen) {
      Optional<String> program = one.info().command().filter(SHELL.asMatchPredicate().negate());
      one.parent()
          .filter(parent ->
              chosen.contains(parent)
                  && program.isPresent()
                  && program.equals(parent.info().command()))
          .ifPresent(parent -> workers.put(one, parent));
    }
    chosen.stream().filter(Predicate.not(workers::containsKey)).forEach(ProcessHandle::destroy);
  }

  /** Signals the workers that have lost their parents. */
  void poll() {
    for (ProcessHandle worker : List.copyOf(workers.keySet())) {
      if (!worker.parent().equals(Optional.ofNullable(workers.get(worker)))) {
        workers.remove(worker);
        worker.destroy();
      }
    }
  }
}
