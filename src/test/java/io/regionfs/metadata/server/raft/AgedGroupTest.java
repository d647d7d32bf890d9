package io.regionfs.metadata.server.raft;

import static io.regionfs.metadata.server.ReplicatedLogContract.createFile;
import static io.regionfs.metadata.server.ReplicatedLogContract.has;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.SocketAddressText;
import io.regionfs.metadata.server.raft.MetaReplicaCluster.Member;
import io.regionfs.metadata.state.Tree;
import io.regionfs.proto.Command;
import io.regionfs.proto.ReplicaAddress;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Five replicas of the real engine live through much in little time: snapshots every few hundred
 * entries, small disks, and each event of {@link #events} in a random order. The seed,
 * -Dregionfs.seed, chooses the events and the commands, but not the timing of threads.
 */
@Tag("slow")
class AgedGroupTest {
  private static final int REPLICAS = 5;

  /** Leaves the log 12 MiB, which is less than one round writes. */
  private static final long DISK_BYTES = 76 << 20;

  private final long seed = Seeds.choose();
  private final Random random = new Random(seed);
  private final Map<Integer, InetSocketAddress> addresses = new TreeMap<>();
  private final MetaReplicaCluster cluster;
  private int files;

  private interface Event {
    void happen() throws Exception;
  }

  AgedGroupTest(@TempDir Path directory) throws IOException {
    cluster =
        MetaReplicaCluster.start(
            0,
            directory,
            "aged",
            options -> options.withSnapshots(Duration.ofMinutes(30), 200).withFsync(false));
  }

  @AfterEach
  void stop() {
    cluster.close();
  }

  private Map<String, Event> events() {
    return new TreeMap<>(
        Map.<String, Event>of(
            "transfer", this::transfer,
            "failed transfer", this::failTransfer,
            "restart of all", this::restartAll,
            "lost disk", this::loseDisk,
            "damaged snapshot", this::damageSnapshots));
  }

  @Test
  void allReplicasAgreeAndTakeChanges() throws Exception {
    System.out.println("seed " + seed);
    for (int id = 1; id <= REPLICAS; id++) {
      addresses.put(id, MetaReplicaCluster.freeAddress());
    }
    for (int id = 1; id <= REPLICAS; id++) {
      cluster.diskBytes(id).set(DISK_BYTES);
      cluster.openFounder(id, addresses);
    }
    for (int round = 0; round < Rounds.of(1, 10); round++) {
      List<Map.Entry<String, Event>> order = new ArrayList<>(events().entrySet());
      Collections.shuffle(order, random);
      for (Map.Entry<String, Event> event : order) {
        System.out.println(event.getKey());
        change();
        cluster.agree();
        event.getValue().happen();
        cluster.agree();
      }
    }

    for (Member member : cluster.members()) {
      Polling.awaitPassed(() -> assertThat(member.log().status().getTrouble()).isEmpty());
      lead(member);
      commit(createFile(files++));
    }
    cluster.agree();
    assertThat(cluster.members()).hasSize(REPLICAS);
    for (Member member : cluster.members()) {
      assertThat(IntStream.range(0, files)).allMatch(file -> has(member.replica(), file));
      assertThat(member.log().status().getSnapshotIndex()).isPositive();
    }
  }

  private void change() {
    for (int left = 60 + random.nextInt(60); left > 0; left--) {
      commit(
          random.nextBoolean()
              ? createFile(files++)
              : MetaReplicaCluster.setLargeAttribute(Tree.ROOT, random));
    }
  }

  private void commit(Command command) {
    askLeader(log -> log.propose(command, log.leadership().term()));
  }

  /** Asks until it is done, because the leader may change at any time. */
  private void askLeader(Function<RaftLog, CompletableFuture<?>> request) {
    Polling.awaitPassed(
        () -> assertThat(request.apply(cluster.leader().log())).succeedsWithin(Polling.PATIENCE));
  }

  private void lead(Member member) {
    askLeader(log -> log.transfer(member.id()));
  }

  private Member anyMember() {
    return cluster.members().get(random.nextInt(cluster.members().size()));
  }

  private InetSocketAddress address(int id) {
    return Objects.requireNonNull(addresses.get(id));
  }

  private void open(int id) throws IOException {
    cluster.diskBytes(id).set(DISK_BYTES);
    cluster.openNew(id, address(id));
  }

  private void transfer() {
    lead(anyMember());
  }

  /** The new leader has never reached the former one when its transfer fails. */
  private void failTransfer() throws Exception {
    int former = cluster.leader().id();
    cluster.close(former);
    change();
    int heir = cluster.follower().id();
    cluster.close(heir);
    CompletableFuture<Void> transfer = cluster.leader().log().transfer(heir);
    commit(createFile(files++));
    open(former);
    cluster.agree();
    assertThat(transfer).failsWithin(Polling.PATIENCE);
    open(heir);
  }

  private void restartAll() throws IOException {
    List<Member> members = cluster.members();
    Collections.shuffle(members, random);
    cluster.closeAll();
    for (Member member : members) {
      open(member.id());
    }
  }

  private void loseDisk() throws IOException {
    int lost = anyMember().id();
    cluster.close(lost);
    change();
    int successor = addresses.size() + 1;
    addresses.put(successor, address(lost));
    open(successor);
    askLeader(log -> log.replace(successor, SocketAddressText.of(address(successor))));
    assertThat(cluster.leader().log().status().getVotersList())
        .extracting(ReplicaAddress::getId)
        .hasSize(REPLICAS)
        .contains(successor)
        .doesNotContain(lost);
  }

  /** A replica needs a snapshot, no command comes, and whoever leads has a damaged one. */
  private void damageSnapshots() throws Exception {
    Member late = anyMember();
    cluster.dropLog(late);
    cluster.close(late.id());
    change();
    cluster.agree();
    for (Member member : cluster.members()) {
      Path file = cluster.dropLog(member).resolve(random.nextBoolean() ? "state" : "seal");
      byte[] bytes = Files.readAllBytes(file);
      bytes[random.nextInt(bytes.length)] ^= 1;
      Files.write(file, bytes);
    }
    open(late.id());
    cluster.agree();

    commit(createFile(files++));
    cluster.agree();
    cluster.members().forEach(cluster::dropLog); // the followers' damaged ones
  }
}
