package io.regionfs.fuse;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.fuse.TransportFigures.Rates;
import io.regionfs.fuse.transport.Transport;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Which transport is chosen, and when transports are measured again. */
class TransportFiguresTest {
  private static TransportFigures figures(Transport transport, long one, long several) {
    return new TransportFigures(Map.of(transport, new Rates(one, several)));
  }

  private static TransportFigures both(long threads, long spin) {
    return figures(Transport.THREADS, threads, threads).with(figures(Transport.SPIN, spin, spin));
  }

  @Test
  void aVerdictOfABusyMachineIsCorrected() {
    TransportFigures busy = both(30_000, 20_000);
    assertThat(busy.choice().transport()).isEqualTo(Transport.THREADS);
    TransportFigures quiet = both(36_000, 60_000);
    assertThat(busy.with(quiet).choice().transport()).isEqualTo(Transport.SPIN);
  }

  @Test
  void aBusyMachineDoesNotChangeTheVerdict() {
    TransportFigures quiet = both(36_000, 60_000);
    TransportFigures busy = both(30_000, 5_000);
    assertThat(quiet.with(busy)).isEqualTo(quiet);
  }

  @Test
  void pollingMustBeClearlyFaster() {
    assertThat(both(40_000, 42_000).choice())
        .isEqualTo(new TransportChoice(Transport.THREADS, "the fastest here that does not poll"));
    assertThat(both(40_000, 46_000).choice().transport()).isEqualTo(Transport.SPIN);
  }

  @Test
  void oneCallerAndSeveralCountTheSame() {
    TransportFigures figures =
        figures(Transport.THREADS, 36_000, 48_000).with(figures(Transport.URING, 20_000, 190_000));
    assertThat(figures.choice().transport()).isEqualTo(Transport.URING);
    assertThat(figures.choice().reason()).isEqualTo("the fastest here");
    assertThat(figures.toString())
        .startsWith("threads: 36,000 requests/s from one caller, 48,000 from 4; uring: ");
  }

  @Test
  void withoutFiguresThreadsAreChosen() {
    assertThat(TransportFigures.NONE.choice().transport()).isEqualTo(Transport.THREADS);
  }

  @Test
  void figuresAreReadAsTheyWereWritten() {
    TransportFigures figures = both(36_120, 60_001);
    assertThat(TransportFigures.parse(figures.lines())).isEqualTo(figures);
    assertThatThrownBy(() -> TransportFigures.parse(List.of("spin fast")))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void measuresOnlyOnceADayAndOnAQuietMachine() {
    assertThat(TransportReview.isTime(144, 0.05, 0)).isTrue();
    assertThat(TransportReview.isTime(143, 0.05, 0)).isFalse();
    assertThat(TransportReview.isTime(1000, 0.5, 0)).isFalse();
    assertThat(TransportReview.isTime(1000, 0.05, 1)).isFalse();
  }
}
