package io.regionfs.caching;

import static io.regionfs.caching.copies.CachedCopy.PIECE_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.FsException;
import io.regionfs.base.threads.Environment;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** How many pieces are under way, in simulated time. */
class FetchQueueTest {
  private static final Duration LATENCY = Duration.ofMillis(100);

  private int underWay;
  private int mostUnderWay;
  private long linkFreeNanos;

  @ParameterizedTest
  @CsvSource({"64,1e11,256", "2,1e11,32", "64,1e8,64"})
  void theWindowOfADirectoryGrowsWhileTheRateDoes(int processors, double rate, int pieces)
      throws IOException {
    try (SimulatedCluster cluster = new SimulatedCluster(1)) {
      cluster.useProcessors(processors);
      Environment time = cluster.environment();
      FetchQueue queue = FetchQueue.ofCache(time, false);
      assertThat(queue.streams()).isEqualTo(FetchQueue.ORIGIN_STREAMS);

      for (int piece = 0; piece < 1000; piece++) {
        queue.submit(flight -> load(time, queue, rate));
      }
      cluster.pass(Duration.ofSeconds(30));

      assertThat(underWay).isZero();
      assertThat(mostUnderWay).isEqualTo(queue.streams()).isBetween(pieces * 3 / 4, pieces);
    }
  }

  private void load(Environment time, FetchQueue queue, double bytesPerSecond) {
    mostUnderWay = Math.max(mostUnderWay, ++underWay);
    long now = time.nanos();
    long begin = linkFreeNanos == 0 ? now : Math.max(now, linkFreeNanos);
    linkFreeNanos = begin + (long) (1e9 * PIECE_BYTES / bytesPerSecond);
    time.sleep(LATENCY.plusNanos(linkFreeNanos - now), FsException.interruptedWhile("it loads"));
    queue.onArrived(PIECE_BYTES);
    underWay--;
  }
}
