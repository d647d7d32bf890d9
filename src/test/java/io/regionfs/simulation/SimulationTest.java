package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Rounds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class SimulationTest {
  static LongStream seeds() {
    return LongStream.concat(
        LongStream.rangeClosed(1, Rounds.of(50, 500)),
        LongStream.of(
            100_536,
            500_025,
            8_000_150,
            9_000_435,
            11_000_940,
            11_010_372,
            11_030_267,
            11_030_406,
            11_041_014,
            11_050_018,
            11_096_076,
            11_100_991,
            11_500_564,
            11_511_247,
            11_522_583,
            11_550_479,
            11_600_905,
            12_000_069,
            17_001_374,
            17_501_305,
            19_500_000,
            20_500_077,
            22_003_726,
            27_000_482,
            30_000_130,
            33_500_956,
            40_500_132,
            485_245_466));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void nothingIsStaleOrLostAndEveryCallEnds(long seed) throws IOException {
    Simulation.run(seed)
        .failure()
        .ifPresent(
            story -> {
              throw new AssertionError(story + "\nTo repeat it: scripts/simulate --seed " + seed);
            });
  }

  @Test
  void aSeedGivesTheSameTraceAgainAndInAnotherJvm() throws Exception {
    long trace = Simulation.run(1).trace();
    assertThat(Simulation.run(1).trace()).isEqualTo(trace);
    assertThat(Simulation.run(2).trace()).isNotEqualTo(trace);
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String classes = System.getProperty("java.class.path");
    Process other =
        new ProcessBuilder(java, "-cp", classes, Simulate.class.getName(), "1", "1", "0")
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
