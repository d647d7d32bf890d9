package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.restart.AppendRecords;
import io.regionfs.base.restart.MountRecords;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.memory.AppendOutcomeQuery;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A home whose records began ten seconds ago is asked about an append that they do not have. */
class AppendLogTest {
  private static final InodeId FILE = new InodeId(5);

  private final ManualEnvironment time = LentMemoryFixture.withoutThreads();
  private final MountRecords records = MountRecords.inMemory(time);
  private final LentMemoryFixture home;

  AppendLogTest() throws IOException {
    home = new LentMemoryFixture(1 << 20);
    home.restart(time);
    home.open(FILE.value()).close();
  }

  @AfterEach
  void close() throws IOException {
    home.close();
    records.close();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void recordsOfARegionsWholeLifeHoldWhateverTheSendersClockSays(boolean elsewhere) {
    time.pass(Duration.ofSeconds(10));

    assertThat(find(Duration.ofMillis(10_400), elsewhere, false)).isEqualTo(AppendRecords.NOT_MADE);
  }

  @ParameterizedTest
  @CsvSource({"false, false", "false, true", "true, false", "true, true"})
  void aSendersSlowClockDoesNotHideALossOfRecords(boolean elsewhere, boolean inherited)
      throws IOException {
    home.restart();
    time.pass(Duration.ofSeconds(10));

    assertThat(find(Duration.ofSeconds(9), elsewhere, inherited)).isEqualTo(AppendRecords.NOT_MADE);
    assertThatThrownBy(() -> find(Duration.ofMillis(9_600), elsewhere, inherited))
        .hasMessageContaining("not known whether the bytes were appended");
  }

  private long find(Duration age, boolean elsewhere, boolean inherited) {
    return new AppendLog(records.appends())
        .find(
            home.memory.find(FILE),
            new AppendOutcomeQuery(1, time.nanos() - age.toNanos(), elsewhere, inherited));
  }
}
