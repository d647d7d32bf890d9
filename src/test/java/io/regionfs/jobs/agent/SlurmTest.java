package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class SlurmTest {
  @Test
  void onlyTheComponentsOfThisJobCount() {
    Map<String, String> environment = new HashMap<>();
    assertThat(Slurm.ofComponents("SLURM_JOB_ID", environment)).isEmpty();
    environment.put("SLURM_HET_SIZE", "2");
    environment.put("SLURM_JOB_ID_HET_GROUP_0", "7");
    environment.put("SLURM_JOB_ID_HET_GROUP_1", "8");
    environment.put("SLURM_JOB_ID", "7");
    assertThat(Slurm.ofComponents("SLURM_JOB_ID", environment)).containsExactly("7", "8");
    environment.put("SLURM_JOB_ID", "9"); // submitted in job 7
    assertThat(Slurm.ofComponents("SLURM_JOB_ID", environment)).containsExactly("9");
  }

  @Test
  void onlyASlurmThatKnowsExternalLaunchersIsToldOfThem() {
    assertThat(Slurm.sharingOptions("slurm 23.11.0")).contains("--external-launcher");
    assertThat(Slurm.sharingOptions("slurm-wlm 23.02.8")).containsExactly("--overlap", "--whole");
    assertThat(Slurm.sharingOptions("")).containsExactly("--overlap", "--whole");
  }

  @Test
  void killWaitIsTheSitesOrTheUsualOne() {
    assertThat(Slurm.killWait("KillOnBadExit = 0\nKillWait      = 120 sec\n")).hasSeconds(120);
    assertThat(Slurm.killWait("")).hasSeconds(30);
  }

  @Test
  void onlyTheSrunsOfThisHostHaveSteps() {
    String steps =
        """
        StepId=7_2.batch Name=batch SrunHost:Pid=(null):0
        StepId=7_2.0 Name=train SrunHost:Pid=gpu10:59
        StepId=7_2.1 Name=train SrunHost:Pid=gpu10.example.org:60 TresPerStep=cpu:2
        StepId=7_3.0 Name=train SrunHost:Pid=gpu1:59
        """;
    assertThat(Slurm.stepsBySrun(steps, "gpu10.example.org"))
        .isEqualTo(Map.of(59L, List.of("7_2.0"), 60L, List.of("7_2.1")));
  }

  @Test
  void aHeterogeneousStepIsWarnedOnceAndAsAWhole() {
    assertThat(Slurm.warning(List.of("1.2+0", "1.2+1", "7_2.0", "5+1.3")))
        .containsExactly("scancel", "--ctld", "--signal=TERM", "1.2", "7_2.0", "5+1.3");
  }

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
