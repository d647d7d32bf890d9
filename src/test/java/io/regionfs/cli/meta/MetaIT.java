package io.regionfs.cli.meta;

import static io.regionfs.testing.Polling.await;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.cli.process.BackgroundProcess;
import io.regionfs.daemon.admin.Json;
import io.regionfs.testing.Polling;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.FabricUnderTest;
import io.regionfs.testing.cluster.JsonFields;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replicas of a metadata service on this host, and the commands that look after them. */
@Timeout(value = 10, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("full")
class MetaIT {

  private final Shell shell = new Shell(Map.of());
  private final Map<Integer, Integer> ports = new HashMap<>();

  @TempDir private Path directory = Path.of("");

  @BeforeEach
  void choosePorts() throws Exception {
    for (int id = 1; id <= 4; id++) {
      ports.put(id, ClusterFixture.freePort());
    }
  }

  @AfterEach
  void endAll() throws Exception {
    for (int id = 1; id <= 4; id++) {
      kill(id);
    }
  }

  private Path state(int id) {
    return directory.resolve("replica-" + id);
  }

  private String address(int id) {
    return FabricUnderTest.address() + ":" + ports.get(id);
  }

  private String peers(int... ids) {
    return IntStream.of(ids)
        .mapToObj(id -> id + "=" + address(id))
        .collect(Collectors.joining(","));
  }

  private Shell.Result start(int id, String peers, Object... more) throws Exception {
    List<Object> words =
        new ArrayList<>(
            List.of("meta", "--id", id, "--peers", peers, "--listen", address(id), "--state-dir"));
    words.add(state(id));
    words.addAll(List.of("--election-timeout", 2000, FabricUnderTest.option()));
    words.addAll(List.of(more));
    return shell.regionfs(words.toArray());
  }

  private void kill(int id) throws IOException {
    ClusterFixture.killReplica(state(id));
  }

  private Shell.Result meta(String command, Object... more) throws Exception {
    List<Object> words = new ArrayList<>(List.of("meta", command));
    words.addAll(List.of(more));
    words.addAll(List.of("--meta", address(1) + "," + address(2), FabricUnderTest.option()));
    words.addAll(List.of("--secret-file", Shell.defaultSecret()));
    return shell.regionfsInThisJvm(words.toArray());
  }

  private Map<?, ?> status() throws Exception {
    return Json.parseObject(meta("status", "--json").out().strip());
  }

  /** Busy machines may take longer to answer than the command waits. */
  private void awaitStatus(String... words) {
    Polling.awaitPassed(() -> assertThat(meta("status").succeeded().out()).contains(words));
  }

  private long awaitLeader() {
    AtomicLong leader = new AtomicLong();
    await(
        "a leader",
        () -> {
          leader.set(status().get("leader") instanceof Long id ? id : 0);
          return leader.get() != 0;
        });
    return leader.get();
  }

  /** Its disk is known from then on. */
  private void awaitRegistered(int id) throws Exception {
    Path log = state(id).resolve(BackgroundProcess.LOG_FILE);
    await(
        "replica " + id + " is registered", () -> Files.readString(log).contains("is registered"));
  }

  @Test
  void threeReplicasAreFoundedKilledMovedAndReplaced() throws Exception {
    String peers = peers(1, 2, 3);
    assertThat(start(3, peers).succeeded().out()).contains("waits for replica 1", "meta status");
    assertThat(start(1, peers).succeeded().out()).contains("waits for replica 2");
    awaitStatus("not founded", "waiting");
    start(2, peers).succeeded();
    awaitLeader();
    for (int id = 1; id <= 3; id++) {
      awaitRegistered(id);
    }
    assertThat(meta("transfer", 3).succeeded().out()).contains("replica 3 leads");
    kill(3);
    assertThat(awaitLeader()).isIn(1L, 2L);
    shell.run("rm", "-rf", state(3)).succeeded();
    Shell.Result wiped = start(3, peers);
    assertThat(wiped.exit()).as("%s", wiped).isEqualTo(1);
    assertThat(wiped.err()).contains("another disk", "meta remove 3").hasLineCount(1);
    assertThat(meta("remove", 9).err()).contains("not a member", "1, 2, 3");
    meta("remove", 3).succeeded();
    assertThat(meta("add", peers(3)).err()).contains("never used");
    assertThat(meta("add", "2=" + address(4)).err()).contains("member already");
    start(4, peers(1, 2, 4), "--join").succeeded();
    meta("add", peers(4)).succeeded();
    Shell.Result verified = meta("status", "--verify").succeeded();
    assertThat(verified.out()).contains("3 replicas are equal", address(4));
    kill(2);
    assertThat(awaitLeader()).isIn(1L, 4L);
    assertThat(meta("status", "--verify").exit()).isEqualTo(1);
    Shell.Result majority = meta("remove", 4);
    assertThat(majority.exit()).isEqualTo(1);
    assertThat(majority.err()).contains("no majority");
    assertThat(start(2, peers).succeeded().out()).doesNotContain("waits");
    Shell.Result inUse = start(2, peers);
    assertThat(inUse.exit()).isEqualTo(1);
    assertThat(inUse.err()).contains("in use by process").hasLineCount(1);
  }

  @Test
  void aReplicaThatLostItsDiskRejoinsWhileAMajorityRuns() throws Exception {
    String peers = peers(1, 2, 3);
    for (int id = 1; id <= 3; id++) {
      start(id, peers, "--rejoin").succeeded();
    }
    for (int id = 1; id <= 3; id++) {
      awaitRegistered(id);
    }
    awaitEqualMembers(1L, 2L, 3L);

    loseDisk(1);
    start(1, peers, "--rejoin").succeeded();
    awaitRegistered(1);
    awaitEqualMembers(2L, 3L, 1001L);

    kill(3);
    loseDisk(1);
    assertThat(start(1, peers, "--rejoin").succeeded().out()).contains("waits");
    awaitStatus("hears from no leader", "waiting");
    start(3, peers, "--rejoin").succeeded();
    awaitRegistered(1);

    kill(1);
    Files.delete(state(1).resolve(BackgroundProcess.LOG_FILE));
    start(1, peers, "--rejoin").succeeded();
    awaitRegistered(1);
    awaitEqualMembers(2L, 3L, 2001L);
    kill(2);
    Polling.awaitPassed(() -> assertThat(meta("transfer", 2001).out()).contains("2001 leads"));
  }

  private void loseDisk(int id) throws Exception {
    kill(id);
    shell.run("rm", "-rf", state(id)).succeeded();
  }

  private void awaitEqualMembers(Object... ids) {
    Polling.awaitPassed(() -> {
      assertThat(meta("status", "--verify").out())
          .contains("3 replicas are equal")
          .doesNotContain("no member", "PROBLEM");
      assertThat(JsonFields.list(status(), "replicas")).extracting("id").containsExactly(ids);
    });
  }

  @Test
  void replicasThatAreKnownByNameComeBackAtOtherAddresses() throws Exception {
    assumeThat(FabricUnderTest.address()).as("several addresses for the device").startsWith("127.");
    Path hosts = directory.resolve("hosts");
    Shell named = new Shell(Map.of("REGIONFS_JAVA_OPTS", "-Djdk.net.hosts.file=" + hosts));
    IntFunction<String> name = id -> "dns:replica-" + id + ":" + ports.get(id);
    String peers = "1=%s,2=%s,3=%s".formatted(name.apply(1), name.apply(2), name.apply(3));
    for (int first = 1; first <= 2; first++) { // the second time, replica 1 runs on
      Files.writeString(hosts, "127.0.0.1 replica-1\n127.0.0." + first + " replica-2 replica-3\n");
      for (int id = first; id <= 3; id++) {
        kill(id);
        named
            .regionfs(
                "meta",
                "--id",
                id,
                "--peers",
                peers,
                "--listen",
                name.apply(id),
                "--state-dir",
                state(id),
                FabricUnderTest.option())
            .succeeded();
      }
      for (int id = 1; id <= 3; id++) {
        awaitRegistered(id);
      }
    }
    String service = "--meta=dns:unknown," + name.apply(1);
    Polling.awaitPassed(() -> named.regionfs("meta", "transfer", 1, service).succeeded());
    Polling.awaitPassed(() ->
        assertThat(named.regionfs("meta", "status", "--verify", "--meta", name.apply(2)).out())
            .contains("3 replicas are equal", name.apply(3)));
  }

  @Test
  void whatDoesNotFitIsRefused() throws Exception {
    start(1, peers(1)).succeeded();
    awaitLeader();
    start(2, peers(2)).succeeded();
    kill(2);
    Shell.Result mixed = start(2, peers(1, 2), "--join");
    assertThat(mixed.exit()).isEqualTo(1);
    assertThat(mixed.err()).contains("different clusters are mixed up").hasLineCount(1);
    Object[][] wrong = {
      {peers(1, 2, 3), 4, "no entry for this replica, --id 4"},
      {peers(1, 2), 2, "give 1, 3 or 5"},
      {peers(1) + "," + peers(1), 1, "listed twice"},
      {"1=" + address(1) + ",2=" + address(1) + ",3=" + address(3), 1, "two replicas"},
      {"1=" + address(3), 1, "is not where --peers has replica 1"},
    };
    for (Object[] one : wrong) {
      Shell.Result refused = start((int) one[1], (String) one[0]);
      assertThat(refused.exit()).as("%s", refused).isEqualTo(2);
      assertThat(refused.err()).contains((String) one[2]).hasLineCount(1);
    }
    kill(1);
    Shell.Result other =
        shell.regionfs(
            "meta",
            "--id",
            2,
            "--peers",
            peers(2),
            "--listen",
            address(2),
            "--state-dir",
            state(1));
    assertThat(other.exit()).isEqualTo(1);
    assertThat(other.err()).contains("belongs to replica 1").hasLineCount(1);
    assertThat(meta("status").exit()).isEqualTo(1);
  }
}
