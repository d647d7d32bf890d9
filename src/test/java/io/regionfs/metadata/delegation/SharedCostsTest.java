package io.regionfs.metadata.delegation;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.model.NodeId;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.Files;
import io.regionfs.fs.OpenFile;
import io.regionfs.proto.Request;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The round trips of two hosts that use the same directories. */
class SharedCostsTest {
  private static final int FILES = 400;
  private static final int STEPS = 40;

  private final SimulatedCluster cluster =
      new SimulatedCluster(SimulatedCluster.SEED, Duration.ofSeconds(1));
  private final List<Network.Call> calls = cluster.network.record(call -> true);
  private final NodeHost one;
  private final NodeHost two;

  SharedCostsTest() throws IOException {
    cluster.addAll(2, 64 << 20, "noatime");
    one = cluster.nodes.get(0);
    two = cluster.nodes.get(1);
    cluster.awaitRenewals();
  }

  @AfterEach
  void close() throws IOException {
    cluster.close();
  }

  private long count(Predicate<Request> which) {
    return calls.stream().map(Network.Call::request).filter(which).count();
  }

  private void onBoth(Consumer<NodeHost> rank) {
    cluster.inParallel(List.of(() -> rank.accept(one), () -> rank.accept(two)));
  }

  private static InodeId mkdir(NodeHost host, InodeId parent, String name) {
    return host.files().makeDirectory(parent, Name.of(name), 0777, Files.CALLER).inode();
  }

  private static InodeId make(NodeHost host, InodeId directory, String name) {
    return new Files(host.files()).make(directory, name, "text");
  }

  /** As the kernel does: it checks the directory's permissions first. */
  private static InodeId find(NodeHost host, InodeId directory, String name) {
    var _ = host.files().attributes(directory);
    return host.files().lookup(directory, Name.of(name)).inode();
  }

  private static String nameOf(NodeHost maker, int number) {
    return maker.id().value() + "." + number;
  }

  /** A directory with files that both hosts have made in turn, and have leases on. */
  private InodeId filledByBoth() {
    InodeId directory = mkdir(one, InodeId.ROOT, "shared");
    for (int i = 0; i < FILES; i++) {
      make(one, directory, nameOf(one, i));
      make(two, directory, nameOf(two, i));
    }
    cluster.pass(Duration.ofMillis(500)); // the last closes
    onBoth(host -> DelegationScript.names(host, directory).forEach(f -> find(host, directory, f)));
    calls.clear();
    return directory;
  }

  private void remove(NodeHost host, InodeId directory, String name) {
    var _ = find(host, directory, name);
    host.files().unlink(directory, Name.of(name));
  }

  private void removeEachOthers(InodeId directory, int count) {
    for (int i = 0; i < count; i++) {
      remove(one, directory, nameOf(two, i));
      remove(two, directory, nameOf(one, i));
    }
  }

  @Test
  void theFilesOfASeriesOfRemovalsAreRecalledTogether() {
    InodeId directory = filledByBoth();

    removeEachOthers(directory, FILES);

    assertThat(cluster.consensus.holderOf(directory)).isEqualTo(NodeId.NONE);
    assertThat(count(call -> recallsOtherThan(call, directory))).isBetween(2L, 16L);
    assertThat(count(call -> call.getQuery().hasLookup()))
        .as("each host keeps its leases on the files that it removes")
        .isZero();
  }

  private static boolean recallsOtherThan(Request call, InodeId directory) {
    return call.getRecall().getInodesList().stream().anyMatch(id -> id != directory.value());
  }

  @Test
  void aFewRemovalsCostTheOtherHostOnlyAFewLeases() {
    InodeId directory = filledByBoth();

    removeEachOthers(directory, 3);

    long recalled =
        calls.stream().mapToLong(call -> call.request().getRecall().getInodesCount()).sum();
    assertThat(recalled).isBetween(6L, 30L);
  }

  @Test
  void aHostThatRemovesAloneGetsTheFilesThatAnotherHasCached() {
    InodeId directory = filledByBoth();
    cluster.pass(Duration.ofSeconds(3));

    for (int i = 0; i < FILES; i++) {
      remove(two, directory, nameOf(one, i));
    }

    assertThat(count(call -> call.getOperation().hasRemove())).isBetween(1L, 8L);
    assertThat(count(call -> call.getOperation().hasAcquireInodes())).isBetween(1L, 8L);
  }

  @Test
  void aFileThatWasRecalledAheadStaysWhileItIsOpen() {
    InodeId directory = filledByBoth();
    Files files = new Files(two.files());
    InodeId kept = find(two, directory, nameOf(two, 10));

    try (OpenFile _ = files.open(kept, 0)) {
      removeEachOthers(directory, 20);
      cluster.pass(Duration.ofSeconds(3));

      assertThat(two.files().attributes(kept).links()).isZero();
      assertThat(files.content(kept)).isEqualTo("text");
    }
  }

  @Test
  void aHostsOwnChangeOfADirectoryAnswersItsRecall() {
    InodeId directory = filledByBoth();
    var _ = two.files().attributes(directory);
    Runnable heal = cluster.network.drop(call -> call.request().hasRecall());

    var first = cluster.inBackground(() -> mkdir(one, directory, "first"));
    cluster.pass(Duration.ofMillis(100));
    assertThat(first).isNotDone();
    var second = cluster.inBackground(() -> mkdir(two, directory, "second"));
    cluster.pass(Duration.ofMillis(100));

    assertThat(first).isCompleted();
    assertThat(second).isCompleted();
    heal.run();
    assertThat(DelegationScript.names(two, directory)).contains("first", "second");
  }

  @Test
  void aHostGetsADirectoryThatAnotherHasPreparedForIt() {
    InodeId directory = mkdir(one, mkdir(one, InodeId.ROOT, "job"), "rank");
    for (int i = 0; i < 20; i++) {
      make(one, directory, nameOf(one, i));
    }
    one.metadata().sync();
    calls.clear();

    for (int i = 0; i < 20; i++) {
      make(two, directory, nameOf(two, i));
      cluster.pass(Duration.ofMillis(1));
    }

    assertThat(cluster.consensus.holderOf(directory)).isEqualTo(two.id());
    assertThat(count(call -> call.getOperation().hasCreate())).isBetween(1L, 3L);
  }

  @Test
  void hostsThatTakeTurnsInADirectoryGetItAtMostOnce() {
    InodeId directory = mkdir(one, InodeId.ROOT, "shared");
    one.metadata().sync();
    calls.clear();

    for (int i = 0; i < 200; i++) {
      make(i / 10 % 2 == 0 ? two : one, directory, "f" + i);
    }

    assertThat(count(call -> call.getQuery().hasDelegatedPart())).isEqualTo(1);
    assertThat(count(call -> call.getOperation().hasAcquireInodes())).isLessThan(10);
  }

  /** The job 'steps' of scripts/bench, with the requests that the kernel sends for it. */
  private void step(InodeId top, String name) {
    onBoth(host -> {
      var refusal = Files.refusal(() -> mkdir(host, top, name));
      assertThat(refusal.orElse(Errno.EEXIST)).isEqualTo(Errno.EEXIST);
      make(host, find(host, top, name), nameOf(host, 0));
    });
    onBoth(host -> {
      FileSystem files = host.files();
      InodeId directory = find(host, top, name);
      List<Long> sizes = new ArrayList<>();
      for (String file : DelegationScript.names(host, directory)) {
        sizes.add(files.attributes(find(host, find(host, top, name), file)).size());
      }
      assertThat(sizes).containsExactly(4L, 4L);
    });
  }

  @Test
  void aStepWithADirectoryOfItsOwnTakesNineRoundTrips() {
    InodeId top = mkdir(one, InodeId.ROOT, "steps");
    one.metadata().sync();
    for (int i = 0; i < 5; i++) {
      step(top, "early" + i);
    }
    calls.clear();

    for (int i = 0; i < STEPS; i++) {
      step(top, "step" + i);
    }

    long trips =
        count(call -> call.hasQuery() || call.hasOperation() || call.hasRecall() || call.hasHome());
    assertThat(trips).isBetween(6L * 2 * STEPS, 9L * 2 * STEPS);
  }

  @Test
  void aListedFileThatAnotherHostWritesShowsEachChange() {
    InodeId directory = filledByBoth();
    Files files = new Files(one.files());
    InodeId written = find(one, directory, nameOf(one, 0));
    try (OpenFile file = files.open(written, Files.O_WRONLY)) {
      make(one, directory, "new"); // ends the other host's listing
      var _ = DelegationScript.names(two, directory);
      calls.clear();

      files.write(file, 4, " and more");

      assertThat(two.files().lookup(directory, Name.of(nameOf(one, 0))).size()).isEqualTo(13);
      assertThat(count(call -> call.getQuery().hasLookup())).isZero();
      assertThat(two.files().leasedNanos(written)).as("for the kernel and its pages").isZero();
      assertThat(new Files(two.files()).content(written)).isEqualTo("text and more");
      one.files().unlink(directory, Name.of(nameOf(one, 0)));
      assertThat(Files.refusal(() -> find(two, directory, nameOf(one, 0)))).contains(Errno.ENOENT);
    }
  }
}
