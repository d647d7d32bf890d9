package io.regionfs.base.posix.processes;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ProcessInspectorTest {
  private final CompletableFuture<String> locked = new CompletableFuture<>();
  private final CompletableFuture<String> discarded = new CompletableFuture<>();

  @Test
  void aLookInTimeGivesItsResult() {
    assertThat(ProcessInspector.PATIENT.of(7, () -> "seen", "unknown")).isEqualTo("seen");
    assertThat(ProcessInspector.PATIENT.of(0, () -> "seen", "unknown")).isEqualTo("unknown");
  }

  @Test
  void aProcessThatWaitsForTheCallerHoldsUpOneHelperOnly() throws Exception {
    ProcessInspector looks = new ProcessInspector(Duration.ofMillis(20));

    assertThat(looks.of(7, locked::join, "unknown", discarded::complete)).isEqualTo("unknown");
    assertThat(looks.of(7, () -> "seen", "unknown")).isEqualTo("unknown");

    locked.complete("late");
    assertThat(discarded.get(1, TimeUnit.MINUTES)).isEqualTo("late");
  }

  @Test
  void anInterruptEndsTheWaitAndIsKept() throws Exception {
    Thread.currentThread().interrupt();

    String result = ProcessInspector.PATIENT.of(7, locked::join, "unknown", discarded::complete);

    assertThat(Thread.interrupted()).isTrue();
    assertThat(result).isEqualTo("unknown");
    locked.complete("late");
    assertThat(discarded.get(1, TimeUnit.MINUTES)).isEqualTo("late");
  }
}
