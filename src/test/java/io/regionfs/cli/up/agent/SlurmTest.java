package io.regionfs.cli.up.agent;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SlurmTest {
  @Test
  void onlyTheJobsOwnStateCountsInAnArray() {
    assertThat(Slurm.goesOn("7", "8 COMPLETING\n7 RUNNING\n")).isTrue();
    assertThat(Slurm.goesOn("7", "17 RUNNING\n7 COMPLETING\n")).isFalse();
  }

  @Test
  void versionsWhoseStepsDoNotShareMemoryGetAWarning() {
    assertThat(Slurm.versionWarning("slurm-wlm 21.08.5\n").orElseThrow())
        .contains("22.05", "--ssh");
    assertThat(Slurm.versionWarning("slurm-wlm 22.05.8\n")).isEmpty();
    assertThat(Slurm.versionWarning("slurm 24.11.0\n")).isEmpty();
  }
}
