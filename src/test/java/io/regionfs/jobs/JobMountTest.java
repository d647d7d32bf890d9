package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.entry;

import java.util.List;
import org.junit.jupiter.api.Test;

class JobMountTest {
  @Test
  void onlyRunningJobsWithAgentsAreFoundUnderTheNumbersThatSrunTakes() {
    String steps =
        """
        5.batch gpu01 batch
        5.0 gpu01 regionfs
        5.1 gpu02 regionfs
        5.2 gpu[01-02] python3
        5.3 gpu01 regionfs
        6.0 gpu03 regionfs test
        7_1.0 gpu04 regionfs
        10+0.0 gpu05 regionfs
        10+1.0 gpu06 regionfs
        12.0 gpu07 regionfs
        """;
    assertThat(JobMount.hostsByJob(steps, "5 5\n6 6\n7_1 8\n10+0 10\n10+1 11\n"))
        .containsExactly(
            entry("5", List.of("gpu01", "gpu02")),
            entry("8", List.of("gpu04")),
            entry("10", List.of("gpu05")));
  }
}
