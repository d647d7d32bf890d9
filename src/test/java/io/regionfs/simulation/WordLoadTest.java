package io.regionfs.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Some of the seeds whose load is that of {@link Counters}. */
@Tag("slow")
class WordLoadTest {
  static LongStream seeds() {
    return Seeds.choose(LongStream.iterate(0, i -> i + 1).filter(Features::usesWords).limit(6));
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void changesAreMadeOnceAndWaitsEnd(long seed) throws IOException {
    assertThat(Simulation.run(seed).failure()).isEmpty();
  }
}
