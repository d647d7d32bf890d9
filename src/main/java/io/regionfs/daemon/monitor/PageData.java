package io.regionfs.daemon.monitor;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.monitor.activity.ClusterHistory;
import io.regionfs.proto.ActivitySample;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What the page shows. All its readers together cause at most one question a second to each node. A
 * thread collects the history, so that the last hour of a host is there after the host has failed.
 */
public final class PageData implements WebPage.Source, AutoCloseable {
  private static final Logger LOG = LoggerFactory.getLogger(PageData.class);
  private static final Duration FRESH = Duration.ofSeconds(1);
  private static final long FILES = 20;
  private static final long AVERAGED_SECONDS = 5;

  /** How often the history is collected. */
  public static final Duration PERIOD = Duration.ofSeconds(10);

  /** What the page shows of the present. */
  public static final HostMessages.ActivityRequest REQUEST =
      new HostMessages.ActivityRequest(AVERAGED_SECONDS, FILES);

  private final ActivityReport report;
  private final ClusterHistory history = new ClusterHistory();
  private final RenewedValue<String> now;
  private final ScheduledExecutorService thread =
      Executors.newSingleThreadScheduledExecutor(DaemonThreads.named("page-history"));

  /**
   * @param report the caller closes it, after this object
   */
  public PageData(ActivityReport report) {
    this.report = report;
    this.now =
        new RenewedValue<>(
            () -> Json.write(report.now(REQUEST)),
            FRESH,
            System::nanoTime,
            task -> DaemonThreads.execute(task, "page-ask"));
    Future<?> _ =
        thread.scheduleWithFixedDelay(this::collect, 0, PERIOD.toSeconds(), TimeUnit.SECONDS);
  }

  private void collect() {
    try {
      report.collect(history);
    } catch (RuntimeException e) {
      if (!thread.isShutdown()) {
        LOG.error("Could not ask the hosts for their history", e); // it would end the timer
      }
    }
  }

  @Override
  public String now() {
    return now.get();
  }

  @Override
  public String history() {
    return json(history);
  }

  /** The history of the hosts that are up, for a page that another process serves. */
  public static String historyOf(ActivityReport report) {
    ClusterHistory history = new ClusterHistory();
    report.collect(history);
    return json(history);
  }

  private static String json(ClusterHistory history) {
    Map<String, @Nullable Object> hosts = new TreeMap<>();
    history.all().forEach((name, points) -> hosts.put(name, columns(points)));
    return Json.write(hosts);
  }

  private static Map<String, Object> columns(List<ClusterHistory.Point> points) {
    Map<String, Object> columns = new LinkedHashMap<>();
    columns.put("time", points.stream().map(point -> point.time() / 1_000).toList());
    columns.put("reads", column(points, s -> s.getReads().getRate()));
    columns.put("writes", column(points, s -> s.getWrites().getRate()));
    columns.put("others", column(points, s -> s.getOthers().getRate()));
    columns.put("readBytes", column(points, ActivitySample::getReadBytes));
    columns.put("writtenBytes", column(points, ActivitySample::getWrittenBytes));
    columns.put("readMicros", column(points, s -> s.getReads().getMeanMicros()));
    columns.put("writeMicros", column(points, s -> s.getWrites().getMeanMicros()));
    columns.put("usedBytes", column(points, ActivitySample::getUsedBytes));
    columns.put("cachedBytes", column(points, ActivitySample::getCachedBytes));
    columns.put("transferredBytes", column(points, ActivitySample::getTransferredBytes));
    columns.put("cacheReadBytes", column(points, ActivitySample::getCacheReadBytes));
    columns.put("diskReadBytes", column(points, ActivitySample::getDiskReadBytes));
    columns.put("loadedBytes", column(points, ActivitySample::getLoadedBytes));
    return columns;
  }

  private static List<Number> column(
      List<ClusterHistory.Point> points, ToDoubleFunction<ActivitySample> value) {
    List<Number> numbers = new ArrayList<>(points.size());
    for (ClusterHistory.Point point : points) {
      double number = value.applyAsDouble(point.sample());
      if (number < 100) {
        numbers.add(Math.round(number * 10) / 10.0);
      } else {
        numbers.add(Math.round(number));
      }
    }
    return numbers;
  }

  @Override
  public void close() {
    thread.shutdownNow();
  }
}
