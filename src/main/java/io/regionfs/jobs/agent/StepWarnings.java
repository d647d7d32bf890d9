package io.regionfs.jobs.agent;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jline.utils.Signals;

/**
 * Notes SIGUSR1 and SIGUSR2, which Slurm may send only to a job's steps, and not to {@code run}. An
 * agent listens only while the command runs: its children must inherit that these signals are
 * ignored. Thread-safe.
 */
final class StepWarnings {
  private final Map<String, Object> formerHandlers = new HashMap<>();
  private final Runnable onWarning;

  StepWarnings(Runnable onWarning) {
    this.onWarning = onWarning;
  }

  synchronized void listen() {
    List.of("USR1", "USR2")
        .forEach(
            name -> formerHandlers.computeIfAbsent(name, any -> Signals.register(name, onWarning)));
  }

  synchronized void ignore() {
    formerHandlers.forEach(Signals::unregister);
    formerHandlers.clear();
  }
}
