package io.regionfs.fuse;

import io.regionfs.fs.FileSystem;
import io.regionfs.fuse.transport.Transport;
import io.regionfs.fuse.transport.UringSupport;
import io.regionfs.model.Release;
import io.regionfs.posix.LibC;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Chooses the transport of a mount. The result of a measurement is kept in a file. It is used again
 * as long as these stay the same: the kernel, the number of processors, the version of this program
 * and the available transports.
 */
final class TransportSelection {
  private static final Logger LOG = LoggerFactory.getLogger(TransportSelection.class);
  private static final Path RELEASE = Path.of("/proc/sys/kernel/osrelease");

  /** The key, the transport and the reason. The figures follow. */
  private static final int CHOICE_LINES = 3;

  private final FileSystem fileSystem;
  private final FuseOptions options;

  TransportSelection(FileSystem fileSystem, FuseOptions options) {
    this.fileSystem = fileSystem;
    this.options = options;
  }

  TransportChoice choose() {
    int cpus = Runtime.getRuntime().availableProcessors();
    return switch (options.transport()) {
      case THREADS -> asked(Transport.THREADS);
      case SPIN ->
          cpus > 1
              ? asked(Transport.SPIN)
              : new TransportChoice(Transport.THREADS, "with a single CPU nobody may spin");
      case URING -> {
        String obstacle = UringSupport.obstacle();
        yield obstacle.isEmpty()
            ? asked(Transport.URING)
            : new TransportChoice(Transport.THREADS, obstacle);
      }
      case AUTO -> measured(cpus);
    };
  }

  private static TransportChoice asked(Transport transport) {
    return new TransportChoice(transport, "asked for");
  }

  private TransportChoice measured(int cpus) {
    Path cache = options.transportCache();
    if (cache == null || LibC.INSTANCE.getuid() != 0) {
      return new TransportChoice(
          Transport.THREADS, cache == null ? "the default" : "the default without privileges");
    }
    String obstacle = UringSupport.obstacle();
    List<Transport> candidates = candidates(cpus, obstacle);
    try {
      String key = key(cpus, candidates);
      TransportChoice kept = kept(cache, key);
      TransportChoice choice = kept == null ? trial(cache, key, candidates) : kept;
      return obstacle.isEmpty()
          ? choice
          : new TransportChoice(choice.transport(), choice.reason() + "; " + obstacle);
    } catch (IOException e) {
      LOG.warn("The transports could not be measured, so the mount uses threads", e);
      return new TransportChoice(Transport.THREADS, "others could not be measured: " + e);
    }
  }

  private static List<Transport> candidates(int cpus, String obstacleToRings) {
    List<Transport> candidates = new ArrayList<>(List.of(Transport.THREADS));
    if (cpus > 1) {
      candidates.add(Transport.SPIN);
    }
    if (obstacleToRings.isEmpty()) {
      candidates.add(Transport.URING);
    }
    return candidates;
  }

  /** Whether the choice depends on a measurement, which {@link #measureAgain} can repeat. */
  boolean isMeasured() {
    return options.transport() == Transport.AUTO
        && options.transportCache() != null
        && LibC.INSTANCE.getuid() == 0;
  }

  /** Measures again. The next {@link #choose} uses the best figures of all measurements. */
  void measureAgain() throws IOException {
    int cpus = Runtime.getRuntime().availableProcessors();
    List<Transport> candidates = candidates(cpus, UringSupport.obstacle());
    TransportChoice unused =
        trial(Objects.requireNonNull(options.transportCache()), key(cpus, candidates), candidates);
  }

  private TransportChoice trial(Path cache, String key, List<Transport> candidates)
      throws IOException {
    TransportFigures figures =
        keptFigures(cache, key).with(new TransportBenchmark(fileSystem).measure(candidates));
    LOG.info("Measured the transports. {}", figures);
    TransportChoice best = figures.choice();
    List<String> lines = new ArrayList<>(List.of(key, best.transport().text(), best.reason()));
    lines.addAll(figures.lines());
    Files.write(cache, lines);
    return best;
  }

  private static String key(int cpus, List<Transport> candidates) throws IOException {
    return Files.readString(RELEASE).strip()
        + " "
        + cpus
        + " "
        + Release.version()
        + " "
        + candidates;
  }

  private static @Nullable TransportChoice kept(Path cache, String key) {
    List<String> lines = keptLines(cache, key);
    try {
      return lines.isEmpty()
          ? null
          : new TransportChoice(Transport.parse(lines.get(1)), withoutFigures(lines.get(2)));
    } catch (IllegalArgumentException e) {
      LOG.debug("{} names no transport: it is measured again", cache, e);
      return null;
    }
  }

  /** Older releases kept figures in the reason. */
  private static String withoutFigures(String reason) {
    return reason.replaceFirst(", k/s of .*", "");
  }

  /** The figures in the file. Older releases kept only the choice. */
  private static TransportFigures keptFigures(Path cache, String key) {
    List<String> lines = keptLines(cache, key);
    try {
      return lines.isEmpty()
          ? TransportFigures.NONE
          : TransportFigures.parse(lines.subList(CHOICE_LINES, lines.size()));
    } catch (IllegalArgumentException e) {
      LOG.debug("{} has no figures", cache, e);
      return TransportFigures.NONE;
    }
  }

  /** The lines of the file; none if it is not complete or has another key. */
  private static List<String> keptLines(Path cache, String key) {
    try {
      List<String> lines = Files.exists(cache) ? Files.readAllLines(cache) : List.of();
      return lines.size() >= CHOICE_LINES && lines.get(0).equals(key) ? lines : List.of();
    } catch (IOException e) {
      LOG.debug("{} cannot be read: it is measured again", cache, e);
      return List.of();
    }
  }
}
