package io.regionfs.fuse;

import io.regionfs.fs.FileSystem;
import io.regionfs.fuse.TransportFigures.Rates;
import io.regionfs.fuse.transport.SelfRequest;
import io.regionfs.fuse.transport.Transport;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.threads.DaemonThreads;
import java.io.IOException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures transports on this host, with requests that need no work, from one thread and from
 * several at once. Makes a temporary mount for each transport.
 */
final class TransportBenchmark {
  private static final Logger LOG = LoggerFactory.getLogger(TransportBenchmark.class);
  private static final int CALLERS = TransportFigures.CALLERS;
  private static final long WARM_NANOS = 15_000_000;
  private static final long MEASURE_NANOS = 25_000_000;

  private final FileSystem fileSystem;

  /**
   * @param buffers only {@link FileSystem#newBuffer} and the attributes of the root are used
   */
  TransportBenchmark(FileSystem buffers) {
    this.fileSystem =
        (FileSystem)
            Proxy.newProxyInstance(
                FileSystem.class.getClassLoader(),
                new Class<?>[] {FileSystem.class},
                (proxy, method, args) ->
                    switch (method.getName()) {
                      case "newBuffer" -> buffers.newBuffer((int) Objects.requireNonNull(args)[0]);
                      case "attributes" -> buffers.attributes(InodeId.ROOT);
                      case "sharedDirectories" -> null;
                      default -> nothing(method);
                    });
  }

  private static @Nullable Object nothing(Method method) {
    Class<?> type = method.getReturnType();
    if (type == void.class) {
      return null;
    }
    if (type == boolean.class) {
      return false;
    }
    if (type == long.class) {
      return 0L;
    }
    throw new FsException(Errno.ENOSYS, method.getName());
  }

  /** Measures these. If the thread is interrupted, some are left out. */
  TransportFigures measure(List<Transport> candidates) throws IOException {
    Map<Transport, Rates> rates = new EnumMap<>(Transport.class);
    Path directory = Files.createTempDirectory("regionfs-transport");
    try {
      for (Transport transport : candidates) {
        try (FuseMount mount = FuseMount.mount(directory, fileSystem, options(transport))) {
          if (mount.transport().transport() == transport) {
            rate(directory, CALLERS, WARM_NANOS);
            long one = rate(directory, 1, MEASURE_NANOS);
            rates.put(transport, new Rates(one, rate(directory, CALLERS, MEASURE_NANOS)));
          }
        }
        if (Thread.currentThread().isInterrupted()) {
          break;
        }
      }
    } finally {
      Files.delete(directory);
    }
    TransportFigures figures = new TransportFigures(Collections.unmodifiableMap(rates));
    LOG.info("Thousands of requests a second from one caller/from {}: {}", CALLERS, figures);
    return figures;
  }

  private static FuseOptions options(Transport transport) {
    return FuseOptions.defaults().withTransport(transport).withPassThrough(false);
  }

  private static long rate(Path directory, int callers, long nanos) {
    AtomicLong asked = new AtomicLong();
    long begin = System.nanoTime();
    List<Thread> threads = new ArrayList<>();
    for (int i = 0; i < callers; i++) {
      Thread thread =
          DaemonThreads.start(() -> asked.addAndGet(ask(directory, begin + nanos)), "fuse-trial");
      threads.add(thread);
    }
    boolean interrupted = false;
    for (Thread thread : threads) {
      while (thread.isAlive()) {
        try {
          thread.join();
        } catch (InterruptedException e) {
          interrupted = true; // they end by themselves, and soon
        }
      }
    }
    if (interrupted) {
      Thread.currentThread().interrupt();
    }
    return (long) (asked.get() * 1e9 / (System.nanoTime() - begin));
  }

  private static long ask(Path directory, long until) {
    long asked = 0;
    try (SelfRequest selfRequest = new SelfRequest(directory)) {
      for (; System.nanoTime() - until < 0; asked++) {
        selfRequest.ask();
      }
    }
    return asked;
  }
}
