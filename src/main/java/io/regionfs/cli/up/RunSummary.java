package io.regionfs.cli.up;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.model.SizeFormat;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.persist.PersistedText;
import io.regionfs.cli.persist.Schedule;
import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.admin.CommandException;
import io.regionfs.daemon.admin.ControlCommand;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.NodeStatus;
import io.regionfs.daemon.admin.PersistStatus;
import io.regionfs.daemon.state.DefaultDirectories;
import io.regionfs.daemon.state.MountedNodes;
import io.regionfs.jobs.Reporter;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The last lines of {@code run}: its times, what each cache did, and the last generations. The
 * counters end with the cluster, so this host's node is asked for them during the last pass. For
 * one thread at a time.
 */
final class RunSummary {
  /** A node waits 2 s for a host that has died. */
  private static final Duration PATIENCE = Duration.ofSeconds(5);

  private static final String PREFIX = "summary: ";

  private final String mountPoint;
  private long startedNanos;
  private long endedNanos;
  private CompletableFuture<List<String>> caches = CompletableFuture.completedFuture(List.of());

  RunSummary(String mountPoint) {
    this.mountPoint = mountPoint;
  }

  void onCommandStarts() {
    startedNanos = System.nanoTime();
  }

  /**
   * Returns at once.
   *
   * @param troubles completes soon, when the last ones are said. They need the mounts too
   */
  void onCommandEnded(CompletableFuture<Void> troubles) {
    endedNanos = System.nanoTime();
    caches =
        CompletableFuture.supplyAsync(this::askNode, task -> DaemonThreads.start(task, "summary"))
            .exceptionally(failure -> unknown("internal error: " + failure.getCause()))
            .completeOnTimeout(
                unknown("this host's daemon has not answered in time"),
                PATIENCE.toMillis(),
                TimeUnit.MILLISECONDS)
            .thenCombine(troubles, (lines, said) -> lines);
  }

  /** To be called before the mounts end. */
  void awaitCounts() {
    var _ = caches.join();
  }

  private List<String> askNode() {
    try {
      return MountedNodes.ofThisUser()
          .at(DefaultDirectories.mountPoint(Path.of(mountPoint), MountTable.now()))
          .map(node -> cacheLines(mountPoint, node.control().ask(ControlCommand.STATUS)))
          .orElse(List.of());
    } catch (CommandException e) {
      return unknown(String.valueOf(e.getMessage()));
    }
  }

  private static List<String> unknown(String reason) {
    return List.of("the counts of caches are not known: " + reason);
  }

  static List<String> cacheLines(String mountPoint, NodeStatus status) {
    if (!status.metadata().reachable()) {
      return unknown("the metadata service does not answer");
    }
    List<String> lines = new ArrayList<>();
    status.caches().stream()
        .filter(cache -> cache.kind().equals(CacheUse.ORIGIN))
        .forEach(cache -> lines.add(mountPoint + cache.directory() + " " + use(cache)));
    List<String> down =
        status.nodes().stream()
            .filter(host -> !host.alive() && !host.program())
            .map(HostMessages.Host::name)
            .toList();
    if (!lines.isEmpty() && !down.isEmpty()) {
      lines.add("these counts lack the hosts that are down: " + Reporter.some(down));
    }
    return lines;
  }

  private static String use(CacheUse cache) {
    long opens = cache.hits() + cache.misses();
    String loaded = "loaded " + size(cache.loadedBytes()) + " from its origin";
    if (cache.diskReadBytes() != null) {
      loaded += " and " + size(cache.diskReadBytes()) + " from the hosts' disks";
    }
    return opens == 0
        ? loaded + "; no file was opened"
        : "%s for %s of %s (%s hits); programs read %s, not counting the page cache"
            .formatted(
                loaded,
                CountFormat.of(opens, "open"),
                size(cache.openedBytes()),
                cache.hitRate(),
                size(cache.readBytes()));
  }

  private static String size(@Nullable Long bytes) {
    return SizeFormat.format(Objects.requireNonNullElse(bytes, 0L));
  }

  void print(Reporter reporter, List<PersistStatus> persistStatus) {
    List<String> lines = new ArrayList<>(caches.join());
    persistStatus.forEach(one -> lines.add(PersistedText.line(one, System.currentTimeMillis())));
    long uptimeMillis = ManagementFactory.getRuntimeMXBean().getUptime();
    long beginNanos = System.nanoTime() - TimeUnit.MILLISECONDS.toNanos(uptimeMillis);
    reporter.say(
        PREFIX
            + "the start took %s, the command %s, and the end %s"
                .formatted(
                    time(startedNanos - beginNanos),
                    time(endedNanos - startedNanos),
                    time(System.nanoTime() - endedNanos)));
    lines.forEach(line -> reporter.say(PREFIX + line));
  }

  private static String time(long nanos) {
    Duration time = Duration.ofNanos(nanos);
    return time.toMinutes() < 2
        ? String.format(Locale.ROOT, "%.1f s", nanos / 1e9)
        : Schedule.text(time);
  }
}
