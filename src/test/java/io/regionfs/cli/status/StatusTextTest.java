package io.regionfs.cli.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.cli.output.OutputWidth;
import io.regionfs.daemon.admin.HostMessages;
import io.regionfs.daemon.admin.Json;
import io.regionfs.daemon.admin.NodeStatus;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class StatusTextTest {
  private static final String STATUS =
      """
      {"node": {"secret": true, "name": "a", "mountPoint": "/mnt/a", "memoryDirectory": "/dev/shm/a", "stateDirectory": "/s",
                "rpcAddress": "10.0.0.1:7470", "dataAddress": "10.0.0.1:7471", "transport": "threads", "filesAtHome": "x"},
       "fabric": {"description": "soft", "hugePages": "never"}, "regions": {}, "homeCalls": {},
       "capacity": {"clusterBytes": 2048, "clusterUsedBytes": 1024},
       "metadata": {"reachable": true, "leader": "10.0.0.1:7470", "inodes": 6636},
       "nodes": [{"name": "a", "alive": true, "fabric": "soft"}, {"name": "b", "alive": %s, "fabric": "soft"}]%s}
      """;

  private static List<String> status(boolean secondIsUp, String more) {
    return print(STATUS.formatted(secondIsUp, more), false);
  }

  private static List<String> print(String json, boolean verbose) {
    StringWriter text = new StringWriter();
    NodeStatus status = Json.convert(Json.parseObject(json), NodeStatus.class);
    StatusText.print(status, verbose, new PrintWriter(text, true));
    return text.toString().lines().toList();
  }

  private static HostMessages.Host host(String name, String address) {
    return new HostMessages.Host(
        1,
        name,
        true,
        address,
        address,
        1L << 40,
        1L << 39,
        0,
        "soft (no RDMA device found)",
        false,
        false,
        "0.2.0",
        false);
  }

  @Test
  void theFirstLineIncludesCachedCopies() {
    assertThat(status(true, ", \"caches\": [{\"kind\": \"replicas\", \"bytes\": 512}]").get(0))
        .endsWith("2.0 KiB used, 512 B in cached copies");
  }

  @Test
  void theFirstLineSaysWhetherAllIsWell() {
    assertThat(status(true, ", \"hurtFiles\": {}"))
        .startsWith("All is well: 2 hosts up, 6,635 files, 1.0 KiB of 2.0 KiB used")
        .noneMatch(line -> line.matches(".*(node|region).*"));
    List<String> lines =
        status(
            false,
            ", \"trouble\": [{\"host\": \"b\", \"text\": \"is down\", \"cure\": \"mount\"}]");
    assertThat(lines.get(0)).startsWith("1 problem: 1 of 2 hosts up");
    assertThat(lines.subList(1, 3))
        .containsExactly("PROBLEM:    b is down", "            -> mount");
  }

  @Test
  void portsAndCountersComeOnlyWithVerbose() {
    String json = STATUS.formatted(true, "");
    assertThat(String.join("\n", print(json, false)))
        .contains("/mnt/a (process 0)", "lent here:")
        .doesNotContain("747", "access:", "requests:", "data RPCs:");
    assertThat(String.join("\n", print(json, true)))
        .contains("/mnt/a (process 0)", "10.0.0.1:7471", "access:", "requests:", "data RPCs:");
  }

  @Test
  void openPortsCrashesAndFailedLinksNeedNoVerbose() {
    String json =
        STATUS
            .formatted(true, ", \"restarts\": {\"crashes\": 2}")
            .replace("\"secret\": true", "\"secret\": false")
            .replace(
                "\"never\"", "\"never\", \"lanes\": [{\"peer\": \"p\", \"trouble\": \"cut\"}]");
    assertThat(String.join("\n", print(json, false)))
        .contains("access:     OPEN", "crashes:    2;", "link:       p: cut");
  }

  @Test
  void aNodeThatCannotCountHurtFilesDoesNotCallAMissingHostWell() {
    assertThat(status(true, "").get(0)).startsWith("All is well");
    assertThat(status(false, "").get(0)).startsWith("1 problem");
  }

  @Test
  void theTableOfHostsHasRoomForIpv6Addresses() {
    List<String> lines =
        StatusText.hosts(
                List.of(
                    host("a", "10.0.0.1:7470"),
                    host("b", "[fd77:1111:2222:3333:4444:5555:6666:7777]:7470")),
                true)
            .lines(new OutputWidth(200, true));
    int fabric = lines.get(0).indexOf("fabric");
    assertThat(lines).hasSize(3);
    assertThat(lines.subList(1, 3))
        .allSatisfy(line -> assertThat(line.indexOf("soft")).isEqualTo(fabric));
  }

  @Test
  void aLongNameTakesTheRoomOfOtherColumns() {
    for (int length = 1; length <= 50; length++) {
      String name = "h".repeat(length);
      List<String> lines =
          StatusText.hosts(List.of(host(name, "10.0.0.1:7470")), true).lines(OutputWidth.PIPE);
      assertThat(lines).allSatisfy(line -> assertThat(line).hasSizeLessThanOrEqualTo(80));
      assertThat(lines.get(1)).startsWith(name + " ").contains("1.0 TiB", "512 GiB");
    }
  }

  @Test
  void sentencesAreWrappedButCommandsAndPipesAreNot() {
    String text = "see 'regionfs find --away', then run: regionfs host forget b";
    assertThat(OutputWidth.of("20", 80).wrap("-> ", text))
        .containsExactly(
            "-> see", "   'regionfs find --away',", "   then run:", "   regionfs host forget b");
    assertThat(OutputWidth.of(null, 0).wrap("-> ", text.repeat(3))).hasSize(1);
    assertThat(OutputWidth.of("wide", 132).columns()).isEqualTo(132);
  }

  @Test
  void countsOfOneAreSingular() {
    assertThat(StatusText.pageCacheCounts(1, 1, 2)).isEqualTo("1 hit, 1 miss, 2 recalls");
  }
}
