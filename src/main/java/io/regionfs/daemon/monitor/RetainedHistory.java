package io.regionfs.daemon.monitor;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.monitor.activity.ClusterHistory;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;

/**
 * The data of a page that a command serves. Its source has only what living nodes remember, so this
 * keeps the earlier samples of hosts that have failed or restarted. Safe for use by many threads.
 */
public final class RetainedHistory implements WebPage.Source {
  private final WebPage.Source source;

  /** By host and second: the values of a sample, by the names of their columns. */
  @GuardedBy("this")
  private final Map<String, NavigableMap<Long, Map<Object, Object>>> hosts = new TreeMap<>();

  public RetainedHistory(WebPage.Source source) {
    this.source = source;
  }

  @Override
  public String now() {
    return source.now();
  }

  @Override
  public synchronized String history() {
    Map<String, Object> all = new TreeMap<>();
    hosts.forEach((host, samples) -> all.put(host, columns(samples)));
    return Json.write(all);
  }

  /** Asks the source for its history. To be called every {@link PageData#PERIOD}. */
  public void collect() {
    Json.parseObject(source.history())
        .forEach(
            (host, columns) -> add(host, samples((Map<?, ?>) Objects.requireNonNull(columns))));
    dropOld();
  }

  /** The time of a sample differs a little between answers, so a new answer replaces its span. */
  private synchronized void add(String host, NavigableMap<Long, Map<Object, Object>> fresh) {
    var kept = hosts.computeIfAbsent(host, name -> new TreeMap<>());
    kept.tailMap(fresh.firstKey() - PageData.PERIOD.toSeconds() / 2).clear();
    kept.putAll(fresh);
  }

  /** Counts from the latest sample, because the times are those of another host's clock. */
  private synchronized void dropOld() {
    long latest = hosts.values().stream().mapToLong(NavigableMap::lastKey).max().orElse(0);
    hosts
        .values()
        .forEach(samples -> samples.headMap(latest - ClusterHistory.SPAN.toSeconds()).clear());
    hosts.values().removeIf(Map::isEmpty);
  }

  private static NavigableMap<Long, Map<Object, Object>> samples(Map<?, ?> columns) {
    NavigableMap<Long, Map<Object, Object>> samples = new TreeMap<>();
    List<?> times = (List<?>) Objects.requireNonNull(columns.get("time"));
    for (int i = 0; i < times.size(); i++) {
      Map<Object, Object> sample = new LinkedHashMap<>();
      for (Map.Entry<?, ?> column : columns.entrySet()) {
        sample.put(column.getKey(), ((List<?>) column.getValue()).get(i));
      }
      samples.put((Long) times.get(i), sample);
    }
    return samples;
  }

  private static Map<Object, List<Object>> columns(Map<Long, Map<Object, Object>> samples) {
    Map<Object, List<Object>> columns = new LinkedHashMap<>();
    for (Map<Object, Object> sample : samples.values()) {
      sample.forEach(
          (name, value) -> columns.computeIfAbsent(name, key -> new ArrayList<>()).add(value));
    }
    return columns;
  }
}
