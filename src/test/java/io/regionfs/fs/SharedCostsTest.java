package io.regionfs.fs;

import static io.regionfs.base.model.InodeId.ROOT;
import static io.regionfs.fs.Files.CALLER;
import static io.regionfs.fs.Files.O_RDONLY;
import static io.regionfs.fs.Files.O_RDWR;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.IntConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The commits of hosts that use one directory or file at the same time, late ones included. */
@Tag("slow")
class SharedCostsTest {
  private static final int STEPS = 1000;

  private final SimulatedCluster cluster = new SimulatedCluster(SEED);

  SharedCostsTest() throws IOException {}

  @AfterEach
  void end() throws IOException {
    try (cluster) {
      assertThat(cluster.nodes).allMatch(node -> node.files().openInodes() == 0);
    }
  }

  private Files host(int number) {
    return new Files(cluster.nodes.get(number % cluster.nodes.size()).files());
  }

  /** The hosts take the steps in turn, without waiting for each other. */
  private int commitsOf(IntConsumer step) {
    int hosts = cluster.nodes.size();
    int before = cluster.consensus.log().size();
    List<Runnable> programs = new ArrayList<>();
    for (int host = 0; host < hosts; host++) {
      IntStream steps = IntStream.iterate(host, i -> i < STEPS, i -> i + hosts);
      programs.add(() -> steps.forEach(step));
    }
    cluster.inParallel(programs);
    cluster.pass(Duration.ofSeconds(5));
    return cluster.consensus.log().size() - before;
  }

  private static void rename(Files host, String from, String to) {
    var _ = host.lookup(from);
    host.fs.rename(ROOT, Name.of(from), ROOT, Name.of(to), 0);
  }

  private static String content(Files host, String name) {
    return host.content(host.lookup(name).inode());
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 8})
  void aChangeOfANameIsOneCommitAndAReadNone(int hosts) {
    cluster.addAll(hosts, 64 << 20);

    assertThat(commitsOf(i -> host(i).make("f" + i, "text " + i))).isLessThanOrEqualTo(1100);
    assertThat(commitsOf(i -> assertThat(content(host(i + 1), "f" + i)).isEqualTo("text " + i)))
        .isLessThanOrEqualTo(100);
    assertThat(commitsOf(i -> rename(host(i + 2), "f" + i, "g" + i))).isLessThanOrEqualTo(1100);
    assertThat(commitsOf(i -> host(i + 3).unlink("g" + i))).isLessThanOrEqualTo(1100);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 8})
  void filesAreReadWithoutCommitsAsSoonAsTheyArePublished(int hosts) {
    cluster.addAll(hosts, 64 << 20);

    int commits =
        commitsOf(i -> {
          host(i).make("new" + i, "text " + i);
          assertThat(content(host(i + 1), "new" + i)).isEqualTo("text " + i);
          rename(host(i), "new" + i, "f" + i % hosts);
          assertThat(content(host(i + 1), "f" + i % hosts)).isEqualTo("text " + i);
        });

    assertThat(commits).isLessThanOrEqualTo(2 * 1100);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 8})
  void aFileThatIsBeingWrittenIsReadWithoutCommits(int hosts) {
    cluster.addAll(hosts, 64 << 20);
    FileSystem.Created log = host(0).create("log");

    try (OpenFile writer = log.file()) {
      IntConsumer step =
          i -> {
            host(0).write(writer, i, "x");
            assertThat(content(host(i), "log").charAt(i)).isEqualTo('x');
          };
      assertThat(commitsOf(step)).isLessThanOrEqualTo(100);
    }
  }

  @ParameterizedTest
  @CsvSource({"2, true", "2, false", "8, true", "8, false"})
  void turnsAtALockedFileCostNoCommits(int hosts, boolean flock) {
    cluster.addAll(hosts, 64 << 20);
    InodeId counter = host(0).make("counter", "");

    int commits = commitsOf(i -> count(host(i), flock));

    assertThat(commits).isLessThanOrEqualTo(100);
    assertThat(host(1).fs.attributes(counter)).matches(one -> !one.atHome() && one.size() == STEPS);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 8})
  void slowHostsCostNoCommitsWhileTheFileIsBusy(int hosts) {
    cluster.addAll(hosts, 64 << 20);
    InodeId counter = host(0).make("counter", "");
    count(host(0), true);
    int before = cluster.consensus.log().size();

    List<OpenFile> together =
        IntStream.range(0, hosts).mapToObj(i -> host(i).open(counter, O_RDWR)).toList();
    cluster.inParallel(
        IntStream.range(0, hosts).<Runnable>mapToObj(i -> () -> count(host(i), true)).toList());
    together.forEach(OpenFile::close);
    for (int i = 1 + hosts; i < STEPS; i++) {
      count(host(i), true);
      cluster.pass(Duration.ofMillis(300 / hosts));
    }
    cluster.pass(Duration.ofSeconds(5));

    assertThat(cluster.consensus.log().size() - before).isLessThanOrEqualTo(100);
    assertThat(host(1).fs.attributes(counter)).matches(one -> !one.atHome() && one.size() == STEPS);
  }

  private static void count(Files host, boolean flock) {
    InodeId counter = host.lookup("counter").inode();
    try (OpenFile file = host.open(counter, O_RDWR)) {
      file.lock(new LockRequest(1, flock, LockRequest.Kind.EXCLUSIVE, 0, Long.MAX_VALUE, 42), true);
      host.write(file, host.size(counter), "x");
      file.flush(1);
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 8})
  void onlyTheWinnerOfARaceForANameCommits(int hosts) {
    cluster.addAll(hosts, 64 << 20, "dirsync");
    List<Optional<Errno>> made = new ArrayList<>();
    List<Optional<Errno>> removed = new ArrayList<>();

    int commits =
        commitsOf(i ->
            made.add(
                Files.refusal(
                    () -> host(i).fs.makeFile(ROOT, Name.of("f" + i / hosts), 0644, CALLER))))
            + commitsOf(i -> removed.add(Files.refusal(() -> host(i).unlink("f" + i / hosts))));

    int names = STEPS / hosts;
    assertThat(made.stream().flatMap(Optional::stream))
        .hasSize(STEPS - names)
        .containsOnly(Errno.EEXIST);
    assertThat(removed.stream().flatMap(Optional::stream))
        .hasSize(STEPS - names)
        .containsOnly(Errno.ENOENT);
    assertThat(commits).isLessThanOrEqualTo(2 * names + 50);
  }

  @ParameterizedTest
  @ValueSource(ints = {2, 8})
  void aDirectoryForEachStepIsNotDelegatedAndReturnedEachTime(int hosts) {
    cluster.addAll(hosts, 64 << 20);
    for (int step = 0; step < 50; step++) {
      InodeId directory =
          host(step).fs.makeDirectory(ROOT, Name.of("step" + step), 0755, CALLER).inode();
      for (int rank = 0; rank < hosts; rank++) {
        host(rank).fs.makeFile(directory, Name.of("rank" + rank), 0644, CALLER);
      }
    }
    assertThat(cluster.consensus.log())
        .filteredOn(one -> one.getOperation().hasDelegated())
        .hasSizeLessThan(15);
  }

  @Test
  void anOpenStaysOutOfTheLogThroughChangesAndLeadersUntilTheFileIsRemoved() {
    cluster.addAll(2, 64 << 20, "dirsync");
    InodeId file = host(0).make("f", "text");

    try (OpenFile open = host(1).open(file, O_RDONLY)) {
      for (int mode : new int[] {0600, 0640}) {
        host(0).fs.setAttributes(file, Files.mode(mode));
        cluster.consensus.elect();
      }
      host(0).fs.setAttributes(file, Files.mode(0644));
      assertThat(cluster.consensus.log())
          .noneMatch(one -> one.getOperation().hasOpen() || one.getOpensCount() > 0);
      host(0).unlink("f");
      assertThat(host(1).read(open, 0, 10)).isEqualTo("text");
    }

    cluster.eventually(() -> assertThat(cluster.nodes.get(0).lent().usedBytes()).isZero());
  }
}
