package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.time.Duration;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random operations on files of all layouts, one at a time and from all hosts, while files move and
 * hosts end. The files are compared with arrays of bytes, and all memory is counted.
 *
 * <p>A seed chooses the {@link LayoutModel.Setting}, the steps and all delays. {@code
 * -Dregionfs.seed=7,39} repeats these seeds; {@code -Dregionfs.seeds=320} runs each setting ten
 * times.
 */
class LayoutModelTest {
  private static final int STEPS = Integer.getInteger("regionfs.steps", 60);

  static LongStream seeds() {
    long count = Long.getLong("regionfs.seeds", Rounds.of(0, 128));
    return Seeds.choose(
        count > 0 ? LongStream.range(0, count) : LongStream.of(3, 8, 13, 17, 22, 28));
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seeds")
  void filesAgreeWithTheModel(long seed) throws IOException {
    runLayouts(seed, STEPS);
  }

  @Test
  void aSeedRepeatsARun() throws IOException {
    long allSettings = 31;
    assertThat(runLayouts(allSettings, 20)).isEqualTo(runLayouts(allSettings, 20));
  }

  /** Returns the trace. */
  @CanIgnoreReturnValue
  private static long runLayouts(long seed, int steps) throws IOException {
    try (SimulatedCluster cluster = newCluster(seed)) {
      LayoutModel model = new LayoutModel(cluster, seed);
      for (int i = 0; i < steps; i++) {
        cluster.runWithStory(model::step);
      }
      cluster.runWithStory(model::finish);
      return cluster.trace();
    }
  }

  /** The settings of copies, stripes and the quota count. */
  static LongStream seedsOfEviction() {
    boolean many = Long.getLong("regionfs.seeds", Rounds.of(0, 1)) > 0;
    return many ? seeds() : Seeds.choose(LongStream.of(3, 4));
  }

  @ParameterizedTest(name = "seed {0}")
  @MethodSource("seedsOfEviction")
  @Tag("slow")
  void onlyFilesThatMayGoAreEvicted(long seed) throws IOException {
    try (SimulatedCluster cluster = newCluster(seed)) {
      EvictionModel model = new EvictionModel(cluster, seed);
      for (int i = 0; i < STEPS; i++) {
        cluster.runWithStory(model::step);
      }
      cluster.runWithStory(model::finish);
    }
  }

  private static SimulatedCluster newCluster(long seed) throws IOException {
    SimulatedCluster cluster = new SimulatedCluster(seed, Duration.ZERO);
    cluster.tell("-Dregionfs.seed=" + seed + ", " + LayoutModel.Setting.of(seed));
    return cluster;
  }
}
