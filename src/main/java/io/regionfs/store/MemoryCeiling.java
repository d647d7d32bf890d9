package io.regionfs.store;

import io.regionfs.posix.SpareMemory;
import io.regionfs.threads.Environment;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * How much memory regions and cached replicas may have together before they take what programs
 * want. Only replicas obey it. Thread-safe; the monitor comes last.
 */
public final class MemoryCeiling {
  private static final Logger LOG = LoggerFactory.getLogger(MemoryCeiling.class);
  private static final long NONE = Long.MAX_VALUE / 2;
  private static final Duration AFTER_FAILURE = Duration.ofSeconds(1);

  /** Measures the memory of a host. */
  public interface Gauge {
    /**
     * @param tmpfs where the replicas are; null if programs cannot use it
     */
    SpareMemory read(@Nullable FileStore tmpfs) throws IOException;
  }

  private final Environment environment;
  private final Budget regions;
  private volatile @Nullable Gauge gauge;
  private volatile long bytes = NONE;
  private volatile long dueNanos;

  MemoryCeiling(Environment environment, Budget regions) {
    this.environment = environment;
    this.regions = regions;
    this.dueNanos = environment.nanos();
  }

  /** The {@link Gauge} of a real host. */
  public static SpareMemory measureHost(@Nullable FileStore tmpfs) throws IOException {
    SpareMemory spare = SpareMemory.ofProcess(Path.of("/"));
    return tmpfs == null ? spare : spare.and(SpareMemory.in(tmpfs));
  }

  void follow(Gauge host) {
    gauge = host;
  }

  long bytes() {
    return bytes;
  }

  /** Empty without a gauge. */
  Optional<Duration> untilDue() {
    return gauge == null
        ? Optional.empty()
        : Optional.of(Duration.ofNanos(Math.max(0, dueNanos - environment.nanos())));
  }

  boolean isDue() {
    return gauge != null && environment.nanos() - dueNanos >= 0;
  }

  /** Pieces that are admitted but still awaited have no memory yet, so only stored ones count. */
  synchronized void measureIfDue(CacheMemory replicas) {
    if (!isDue()) {
      return;
    }
    Duration validFor = AFTER_FAILURE;
    try {
      long before = regions.usedBytes() + replicas.usedBytes();
      SpareMemory spare = Objects.requireNonNull(gauge).read(replicas.sharedTmpfs());
      bytes = Math.min(before, regions.usedBytes() + replicas.usedBytes()) + spare.bytes();
      validFor = spare.validFor();
    } catch (IOException e) {
      LOG.debug("The free memory is not known now", e);
    }
    dueNanos = environment.nanos() + validFor.toNanos();
  }
}
