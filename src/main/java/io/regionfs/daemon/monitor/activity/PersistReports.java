package io.regionfs.daemon.monitor.activity;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.proto.PersistedDirectory;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongSupplier;

/**
 * What the commands that persist directories on this host have told the node. A command that stops
 * reporting without having ended in order counts as failing. Safe for use by many threads.
 */
public final class PersistReports {
  private static final Duration SILENCE = PersistStatus.PERIOD.multipliedBy(4);

  /** Ends the trouble of a directory that nobody wants to persist again. */
  private static final Duration FORGOTTEN = Duration.ofDays(1);

  private final LongSupplier nanos;

  /** By directory and target. */
  @GuardedBy("this")
  private final Map<List<String>, Heard> reports = new LinkedHashMap<>();

  private record Heard(PersistStatus persisted, long nanos) {}

  PersistReports(LongSupplier nanos) {
    this.nanos = nanos;
  }

  public synchronized ControlCommand.Empty onReport(PersistStatus.Report report) {
    PersistStatus persisted = report.persisted();
    List<String> key = List.of(persisted.directory(), persisted.target());
    if (report.ended()) {
      reports.remove(key);
    } else {
      reports.put(key, new Heard(persisted, nanos.getAsLong()));
    }
    return new ControlCommand.Empty();
  }

  synchronized List<PersistedDirectory> all() {
    long now = nanos.getAsLong();
    reports.values().removeIf(heard -> now - heard.nanos > FORGOTTEN.toNanos());
    return reports.values().stream()
        .map(heard -> message(heard.persisted, Duration.ofNanos(now - heard.nanos)))
        .toList();
  }

  private static PersistedDirectory message(PersistStatus persisted, Duration silence) {
    return PersistedDirectory.newBuilder()
        .setPath(persisted.directory())
        .setTarget(persisted.target())
        .setGeneration(persisted.generation())
        .setTimeMillis(persisted.time())
        .setFiles(persisted.files())
        .setBytes(persisted.bytes())
        .setState(persisted.state())
        .setFailure(
            silence.compareTo(SILENCE) > 0
                ? "its command was killed or stopped %d min ago: persist the directory again"
                    .formatted(silence.toMinutes())
                : Objects.toString(persisted.failure(), ""))
        .build();
  }
}
