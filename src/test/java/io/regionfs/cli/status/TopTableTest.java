package io.regionfs.cli.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.cli.output.OutputWidth;
import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.Json;
import java.util.List;
import org.junit.jupiter.api.Test;

class TopTableTest {
  private static final ActivityReply REPORT =
      Json.convert(
          Json.parseObject(
              """
              {"time": 0, "metadata": {"reachable": true, "leader": "10.0.0.1:7470", "inodes": 12},
               "hosts": [
                {"name": "a", "state": "up", "usedBytes": 1048576, "lentBytes": 4194304,
                 "reads": {"rate": 10.0, "meanMicros": 70, "mostMicros": 128}, "readBytes": 40960,
                 "cacheReadBytes": 40960, "loadedBytes": 2048,
                 "writes": {"rate": 0.5, "meanMicros": 1500}, "others": {"rate": 3.0, "meanMicros": 9}},
                {"name": "b", "state": "up", "usedBytes": 0, "lentBytes": 4194304,
                 "reads": {"rate": 200000.0, "meanMicros": 5}, "readBytes": 9, "diskReadBytes": 8192},
                {"name": "c", "state": "down"}],
               "files": [{"host": "a", "inode": 5, "path": "/x\\u001b[31m\\ny\\u202e<b>", "reads": 1.0},
                         {"host": "a", "inode": 6, "path": null, "storedAt": ["b"], "cachedAt": ["a", "c"]}],
                   "caches": [{"kind": "evicting", "directory": "/cc", "hits": 199, "misses": 1, "evictions": 12},
                              {"kind": "replicas", "directory": null}],
               "locks": {},
               "trouble": [{"host": "c", "text": "is down", "cure": "mount there"}]}
              """),
          ActivityReply.class);

  private static List<String> texts(TopTable.Order order, boolean reverse, int skip) {
    return TopTable.of(REPORT, order, reverse, skip, OutputWidth.PIPE).stream()
        .map(TopTable.Line::text)
        .toList();
  }

  private static List<String> hosts(TopTable.Order order, boolean reverse) {
    return texts(order, reverse, 0).stream()
        .dropWhile(line -> !line.startsWith("HOST"))
        .skip(1)
        .takeWhile(line -> !line.isEmpty())
        .map(line -> line.substring(0, 1))
        .toList();
  }

  @Test
  void hostsAreSorted() {
    assertThat(hosts(TopTable.Order.REQUESTS, false)).containsExactly("b", "a", "c");
    assertThat(hosts(TopTable.Order.MEMORY, false)).containsExactly("a", "b", "c");
    assertThat(hosts(TopTable.Order.LATENCY, false)).containsExactly("a", "b", "c");
    assertThat(hosts(TopTable.Order.NAME, true)).containsExactly("c", "b", "a");
  }

  @Test
  void theSourcesOfCachesAreThoseOfAllHosts() {
    assertThat(texts(TopTable.Order.NAME, false, 0))
        .contains(
            "Caches per second: 30.0 KiB from memory, 8.0 KiB from disks, 2.0 KiB from origins");
  }

  @Test
  void aRowFitsATerminalOf80Columns() {
    assertThat(texts(TopTable.Order.NAME, false, 0))
        .anySatisfy(line ->
            assertThat(line)
                .startsWith("a ")
                .containsSubsequence("1.0M", "25", "10", "40.0K", "70us", "0.5", "1.5ms")
                .hasSizeLessThanOrEqualTo(80))
        .anySatisfy(line -> assertThat(line).startsWith("b ").contains("200k"))
        .containsSequence("PROBLEM c is down", "     -> mount there");
  }

  @Test
  void namesCannotCommandTheTerminal() {
    List<String> lines = texts(TopTable.Order.NAME, false, 0);
    assertThat(lines).anySatisfy(line -> assertThat(line).endsWith("/x\\u001b[31m\\ny\\u202e<b>"));
    assertThat(lines).anySatisfy(line -> assertThat(line).endsWith("inode 6"));
  }

  @Test
  void cachesHaveHitRatesAndHotFilesTheirHosts() {
    assertThat(texts(TopTable.Order.NAME, false, 0))
        .anySatisfy(line -> assertThat(line).containsSubsequence("199", "99%", "12", "/cc"))
        .anySatisfy(line -> assertThat(line).endsWith("cached copies"))
        .anySatisfy(line -> assertThat(line).containsSubsequence("b +2 cached", "inode 6"));
  }

  @Test
  void aFollowerShowsItsWeightsItsTrafficAndItsWaitsIn80Columns() {
    String json =
        """
        {"metadata": {},
         "hosts": [
          {"name": "old", "state": "up", "lentBytes": 4194304},
          {"name": "worker", "state": "up", "usedBytes": 1048576, "cachedBytes": 2097152,
           "lentBytes": 4194304, "receivedBytes": 8192, "sentBytes": 0}],
         "caches": [{"kind": "replicas", "misses": 2, "evictions": 0},
                    {"kind": "evicting", "directory": "/cold", "misses": 2}],
         "locks": {"uses": [
          {"host": "worker", "path": "/q", "kind": "fcntl", "object": "queue", "waits": true},
          {"host": "worker", "path": "/n", "kind": "word_at_least", "object": "counter",
           "operand": "4", "waits": true},
          {"host": "worker", "path": "/seat", "kind": "fcntl", "object": "barrier"}]}}
        """;
    ActivityReply report = Json.convert(Json.parseObject(json), ActivityReply.class);
    assertThat(TopTable.of(report, TopTable.Order.MEMORY, false, 0, new OutputWidth(80, true)))
        .map(line -> line.text().strip().replaceAll(" +", " "))
        .anyMatch(line -> line.endsWith("3.0 MiB of 8.0 MiB used"))
        .anyMatch(line -> line.startsWith("worker 3.0M 75 2.0M 8.0K 0 "))
        .anyMatch(line -> line.startsWith("old 0 0 0 - - "))
        .anyMatch(line -> line.matches("0 0 B 0 2 - .*cached copies"))
        .anyMatch(line -> line.matches("0 0 B 0 2 0% .*/cold"))
        .contains("worker ? waits - queue /q", "worker ? waits - counter >= 4 /n")
        .noneMatch(line -> line.contains("/seat") || line.contains("not shown"));
  }

  @Test
  void secondsAreChecked() {
    assertThat(TopCommand.seconds("0.5")).isEqualTo(0.5);
    for (String wrong : List.of("", "x", "0", "-1", "NaN", "1e9")) {
      assertThatThrownBy(() -> TopCommand.seconds(wrong)).hasMessageContaining("seconds");
    }
  }

  @Test
  void longNamesAndCuresAreWholeIn80Columns() {
    String name = "gpu-node-01.rack-7.example.org";
    String cure =
        "mount there again, with the same --state-dir; ".repeat(4)
            + "then see 'regionfs find --away'";
    String json =
        Json.write(REPORT)
            .replace("\"a\"", '"' + name + '"')
            .replace("mount there", cure)
            .replaceAll("/x[^\"]*", "/x");
    ActivityReply report = Json.convert(Json.parseObject(json), ActivityReply.class);
    List<String> lines =
        TopTable.of(report, TopTable.Order.NAME, false, 0, new OutputWidth(80, true)).stream()
            .map(TopTable.Line::text)
            .toList();
    assertThat(lines).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
    assertThat(lines).filteredOn(line -> line.startsWith(name + " ")).hasSize(3);
    assertThat(String.join(" ", lines).replaceAll(" +", " ")).contains(cure, "11 files");
  }

  @Test
  void everyColumnHasANameOfItsOwn() {
    assertThat(texts(TopTable.Order.NAME, false, 0))
        .filteredOn(line -> line.startsWith("HOST"))
        .hasSize(2)
        .allSatisfy(line -> assertThat(line.split(" +", -1)).doesNotHaveDuplicates());
  }
}
