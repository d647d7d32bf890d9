package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class SimulationTest {
  static LongStream seeds() {
    return LongStream.rangeClosed(1, Rounds.of(4, 20, 500));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void nothingIsStaleOrLostAndEveryCallEnds(long seed) throws IOException {
    Simulation.run(seed)
        .failure()
        .ifPresent(story -> {
          throw new AssertionError(story + "\nTo repeat it: scripts/simulate --seed " + seed);
        });
  }

  @Test
  @Tag("slow")
  void aSeedGivesTheSameTraceAgainAndInAnotherJvm() throws Exception {
    long trace = Simulation.run(1).trace();
    assertThat(Simulation.run(1).trace()).isEqualTo(trace);
    assertThat(Simulation.run(2).trace()).isNotEqualTo(trace);
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String classes = System.getProperty("java.class.path");
    Process other =
        new ProcessBuilder(
                java,
                "-XX:TieredStopAtLevel=1",
                "-cp",
                classes,
                Simulate.class.getName(),
                "1",
                "1",
                "0")
            .redirectErrorStream(true)
            .start();
    try {
      assertThat(new String(other.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
          .contains("trace %x".formatted(trace));
    } finally {
      other.destroyForcibly();
    }
  }
}
