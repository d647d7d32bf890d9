package io.regionfs.memory.store;

import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.Workers;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Regions whose files the kernel has closed while programs still use them, mostly through mappings.
 * The kernel does not report when the last program stops. So each region is checked again and
 * again, after 0.5 ms at first and every second in the end. The first checks come soon, because the
 * kernel may really close a file only some microseconds after it has reported that.
 */
final class LingeringMappings implements AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(LingeringMappings.class);
  private static final long FIRST_MICROS = 500;
  private static final long LONGEST_MICROS = 1_000_000;

  private final Workers worker;

  LingeringMappings(Environment environment) {

    this.worker = new Workers(environment, "regionfs-left-mappings", 1);
  }

  /**
   * Checks this region until no program uses its file any more. Then the region is no longer
   * direct.
   */
  void add(PassthroughTracker region) {
    lookIn(FIRST_MICROS, region);
  }

  private void lookIn(long micros, PassthroughTracker region) {
    worker.schedule(Duration.ofNanos(1000 * micros), () -> look(micros, region));
  }

  private void look(long micros, PassthroughTracker region) {
    boolean ended = false;
    try {
      ended = region.endIfUnused();
    } catch (RuntimeException e) {
      LOG.warn("A region stays with the kernel for now: {}", e.getMessage(), e);
    }
    if (!ended) {
      lookIn(Math.min(LONGEST_MICROS, 2 * micros), region);
    }
  }

  @Override
  public void close() {
    worker.closeAndAwait(Duration.ofSeconds(10));
  }
}
