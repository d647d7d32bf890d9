package io.regionfs.daemon.monitor;

import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.CacheUse;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.Locks;
import io.regionfs.daemon.admin.PersistStatus;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Two hosts, of which one is down, and a file whose name tries to be a part of the page. */
final class CannedData implements WebPage.Source {
  static final String FILE = "/a \"b\" 'c'\n<img src=x onerror=document.title='broken'>";

  static final ActivityReply.FileUse USE =
      new ActivityReply.FileUse(
          "host-1", 5, FILE, 1234, 0, 5 << 20, 0, 2, List.of("host-2"), List.of("host-1"));
  static final CacheUse CACHE =
      new CacheUse(CacheUse.EVICTING, FILE, 7, 1 << 20, 3, 1, 9L, 0L, null);

  private static final CacheUse ORIGIN =
      new CacheUse(
          CacheUse.ORIGIN,
          "/set",
          9,
          1 << 28,
          9,
          1,
          null,
          null,
          null,
          3L << 20,
          5L << 30,
          7L << 20,
          null,
          null);
  private static final CacheUse COPIES =
      new CacheUse(CacheUse.REPLICAS, null, 9, 1 << 28, 1, 2, 4L, null, null);
  private static final PersistStatus PERSISTED =
      new PersistStatus(
          "host-1", "/ck", FILE, 12, 1_799_999_700_000L, 2, 1 << 20, "quiet", "no space");

  private static final Locks LOCKS =
      new Locks(
          List.of(
              new Locks.Use(
                  5,
                  FILE,
                  "<i>",
                  false,
                  "fcntl",
                  null,
                  true,
                  8,
                  null,
                  null,
                  3,
                  List.of(41L),
                  7_000L),
              new Locks.Use(
                  6, null, "host-1", true, "flock", null, false, 0, null, null, 1, List.of(), null),
              new Locks.Use(
                  6,
                  null,
                  "host-1",
                  true,
                  "word_at_least",
                  null,
                  false,
                  16,
                  23L,
                  "9",
                  1,
                  List.of(),
                  0L),
              new Locks.Use(
                  7, "/q", "host-1", true, "fcntl", "queue", true, 24, 31L, null, 1, List.of(), 0L),
              new Locks.Use(
                  8, "/seat", "host-1", false, "fcntl", "barrier", true, 64, 71L, null, 1,
                  List.of(), 0L)),
          2,
          List.of("<u>"));

  private static final String CURE =
      "mount with --state-dir, see 'regionfs find --away', or run: regionfs host forget 'a b'";

  private static Map<String, Object> requests(double rate) {
    return Map.of("rate", rate, "meanMicros", 120, "mostMicros", 512);
  }

  @Override
  public String now() {
    Map<String, Object> host =
        Map.ofEntries(
            Map.entry("name", "host-1"),
            Map.entry("state", "up"),
            Map.entry("lentBytes", 1 << 30),
            Map.entry("usedBytes", 1 << 29),
            Map.entry("files", 2),
            Map.entry("copies", 3),
            Map.entry("copyBytes", 1 << 27),
            Map.entry("cachedFiles", 9),
            Map.entry("cachedBytes", 1 << 28),
            Map.entry("receivedBytes", 6 << 20),
            Map.entry("sentBytes", 0),
            Map.entry("passthroughFiles", 1),
            Map.entry("reads", requests(1234)),
            Map.entry("writes", requests(0)),
            Map.entry("others", requests(5)),
            Map.entry("readBytes", 5 << 20),
            Map.entry("writtenBytes", 0),
            Map.entry("largest", List.of(Map.of("inode", 5, "path", FILE, "bytes", 1 << 28))));
    Map<String, Object> down = Map.of("name", "host-2", "state", "down", "address", "10.0.0.2:1");
    Map<String, Object> replica =
        Map.of("id", 1, "address", "10.0.0.1:7470", "reachable", true, "leads", true);
    return Json.write(
        Map.of(
            "time",
            1_800_000_000_000L,
            "hosts",
            List.of(host, down),
            "files",
            List.of(USE),
            "caches",
            List.of(COPIES, ORIGIN, CACHE),
            "persisted",
            List.of(PERSISTED),
            "locks",
            LOCKS,
            "metadata",
            Map.of(
                "reachable",
                true,
                "inodes",
                7,
                "locks",
                0,
                "term",
                3,
                "replicas",
                List.of(replica)),
            "trouble",
            List.of(Map.of("host", "host-2", "text", "is <b>down</b>", "cure", CURE))));
  }

  @Override
  public String history() {
    List<Long> times = new ArrayList<>();
    List<Integer> values = new ArrayList<>();
    for (int i = 0; i < 60; i++) {
      times.add(1_800_000_000L + 10L * i);
      values.add(i);
    }
    Map<String, Object> host = new HashMap<>(Map.of("time", times));
    List.of("reads", "writes", "others", "readBytes", "writtenBytes", "readMicros", "writeMicros")
        .forEach(column -> host.put(column, values));
    List.of("usedBytes", "cacheReadBytes", "diskReadBytes", "loadedBytes")
        .forEach(column -> host.put(column, values));
    return Json.write(Map.of("host-1", host));
  }
}
