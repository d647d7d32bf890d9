package io.regionfs.fs;

import static io.regionfs.base.model.InodeId.ROOT;
import static io.regionfs.fs.Files.CALLER;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a host knows of a directory in which another one keeps changing names. */
class BusyDirectoryTest {
  private final SimulatedCluster cluster = new SimulatedCluster(SEED);
  private final NodeHost host = cluster.add(64 << 20, "dirsync");
  private final Files here = new Files(host.files());
  private final Files there = new Files(cluster.add(64 << 20, "dirsync").files());
  private final List<Network.Call> lookups =
      cluster.network.record(call -> call.request().getQuery().hasLookup());

  BusyDirectoryTest() throws IOException {}

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  private static InodeId make(Files files, String name) {
    return files.fs.makeFile(ROOT, Name.of(name), 0644, CALLER).inode();
  }

  /** As a path walk of the kernel. */
  private boolean exists(String name) {
    var _ = here.fs.attributes(ROOT);
    return !here.fs.wasAbsent(ROOT, Name.of(name))
        && Files.refusal(() -> here.lookup(name)).isEmpty();
  }

  @Test
  void aNameStaysCachedUntilItChangesItself() {
    InodeId file = make(there, "kept");
    assertThat(here.lookup("kept").inode()).isEqualTo(file);
    lookups.clear();

    make(there, "other");
    assertThat(here.lookup("kept").inode()).isEqualTo(file);
    assertThat(lookups).isEmpty();

    there.fs.rename(ROOT, Name.of("kept"), ROOT, Name.of("other"), 2);
    assertThat(here.lookup("kept").inode()).isNotEqualTo(file);
    there.unlink("kept");
    assertThat(exists("kept")).isFalse();
  }

  @Test
  @Tag("slow")
  void lookupsBringLeasesAlsoInADirectoryThatIsTooLargeToBeListed() {
    var maker = cluster.add(64 << 20).files();
    InodeId large = maker.makeDirectory(ROOT, Name.of("large"), 0755, CALLER).inode();
    List<Name> names = IntStream.range(0, 36_000).mapToObj(i -> Name.of("f" + i)).toList();
    names.forEach(name -> maker.makeFile(large, name, 0644, CALLER));
    maker.sync();

    names.forEach(name -> here.fs.lookup(large, name));

    assertThat(lookups.size()).isLessThan(names.size() / 16);
  }

  @Test
  void newNamesAreMissedWithoutALookup() {
    for (int i = 0; i < 100; i++) {
      make(there, "theirs" + i);
      assertThat(exists("mine" + i)).isFalse();
      make(there, "more" + i);
      make(here, "mine" + i);
    }

    assertThat(lookups).hasSizeLessThan(10);
  }

  @Test
  void thePermissionChecksAndTheLookupOfACreateAreOneQuery() {
    make(there, "first");
    assertThat(exists("none")).isFalse();
    List<Network.Call> queries = cluster.network.record(call -> call.request().hasQuery());
    for (int i = 0; i < 50; i++) {
      make(there, "theirs" + i);
      queries.clear();
      var _ = here.fs.attributes(ROOT);
      assertThat(exists("mine" + i)).isFalse();
      make(here, "mine" + i);
      assertThat(queries).hasSize(1);
    }
  }

  @Test
  void anEmptyDirectoryNeedsNoLookupUntilItChanges() {
    InodeId directory = there.fs.makeDirectory(ROOT, Name.of("d"), 0755, CALLER).inode();
    assertThat(exists("d")).isTrue();
    lookups.clear();
    assertThat(Files.refusal(() -> here.fs.lookup(directory, Name.of("f")))).contains(Errno.ENOENT);
    assertThat(lookups).isEmpty();

    InodeId file = there.fs.makeFile(directory, Name.of("f"), 0644, CALLER).inode();
    assertThat(here.fs.lookup(directory, Name.of("f")).inode()).isEqualTo(file);
  }

  @Test
  void noNameIsMissedWhileLeasesAndLeadersComeAndGo() {
    Random random = new Random(SEED);
    for (int i = 0; i < 600; i++) {
      String name = "f" + i;
      assertThat(exists(name)).isFalse();
      make(random.nextInt(4) == 0 ? here : there, name);
      switch (random.nextInt(40)) {
        case 0 -> cluster.consensus.elect();
        case 1 -> cluster.pass(Duration.ofMillis(300));
        case 2 -> host.metadata().list(ROOT, 0);
        default -> {}
      }
      assertThat(exists(name)).as(name).isTrue();
      assertThat(exists("f" + random.nextInt(i + 1))).isTrue();
    }
  }

  @Test
  void filesThatAHostHasOnlyListedAreNotRecalledOneByOne() {
    IntStream.range(0, 100).forEach(i -> make(there, "f" + i));
    InodeId used = make(there, "used");
    host.metadata().list(ROOT, 0);
    assertThat(exists("used")).isTrue();
    List<Network.Call> recalls = cluster.network.record(call -> call.request().hasRecall());

    IntStream.range(0, 100).forEach(i -> there.unlink("f" + i));

    assertThat(recalls).hasSizeLessThan(10);
    assertThat(here.fs.leasedNanos(used)).isPositive();
  }
}
