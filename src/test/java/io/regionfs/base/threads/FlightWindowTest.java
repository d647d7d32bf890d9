package io.regionfs.base.threads;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FlightWindowTest {
  private static final int REQUEST = FlightWindow.REQUEST_BYTES;

  private long nanos;

  /** Fills the window ten times, over a link with half a second of delay. */
  private FlightWindow used(int processors, double bytesPerSecond) {
    FlightWindow window = FlightWindow.ofHost(processors, () -> nanos);
    for (int round = 0; round < 10; round++) {
      List<FlightWindow.Flight> flights = new ArrayList<>();
      while (window.hasRoom(REQUEST)) {
        flights.add(window.begin(REQUEST));
      }
      long bytes = (long) flights.size() * REQUEST;
      nanos += (long) (1e9 * Math.max(0.5, bytes / bytesPerSecond));
      window.onArrived(bytes);
      flights.forEach(FlightWindow.Flight::end);
    }
    return window;
  }

  @ParameterizedTest
  @CsvSource({"2,1e10,256", "64,1e10,1024", "256,1e10,1024", "2,1e6,192"})
  void growsWhileTheRateDoesWithinItsBound(int processors, double rate, long mebibytes) {
    assertThat(used(processors, rate).bytes()).isEqualTo(mebibytes << 20);
  }

  @Test
  void startsAgainAfterAPause() {
    FlightWindow window = used(2, 1e10);
    nanos += Duration.ofMinutes(1).toNanos();
    window.begin(1).end();
    assertThat(window.bytes()).isEqualTo(64 << 20);
  }
}
