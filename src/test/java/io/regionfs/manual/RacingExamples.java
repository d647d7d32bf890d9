package io.regionfs.manual;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.cluster.Bindings;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Runs the programs of docs/examples that wait for each other. They check what they get. */
public final class RacingExamples {
  private static final Path EXAMPLES = Shell.TOP.resolve("docs/examples");
  private static final Path WITH_FLAGS = Shell.TOP.resolve("src/test/resources/flags");
  private static final int ROUNDS = Rounds.of(20, 600);

  private final ClusterFixture cluster;
  private final Path built;

  /**
   * @param cluster of three hosts
   * @param built an empty directory for the programs
   */
  public RacingExamples(ClusterFixture cluster, Path built) throws IOException {
    this.cluster = cluster;
    this.built = Files.setAttribute(built, "unix:mode", 0755);
  }

  /**
   * The programs in C and in Python meet in one file, whose home is host 1.
   *
   * @param directory relative to the mounts
   */
  public void race(String directory) throws Exception {
    race(
        directory + "/words-",
        new Object[][] {inC("handover"), inPython(EXAMPLES, "handover")},
        new Object[][] {inC("barrier"), inPython(EXAMPLES, "barrier")});
  }

  /** The same with programs that use no atomic operations, but flags in their mappings. */
  public void raceWithFlags(String directory) throws Exception {
    Object[] handOver = inPython(WITH_FLAGS, "handover");
    Object[] barrier = inPython(WITH_FLAGS, "barrier");
    race(
        directory + "/flags-",
        new Object[][] {handOver, handOver},
        new Object[][] {barrier, barrier});
  }

  /** Returns what the leader prints. */
  String workOffAQueue(int tasks) throws Exception {
    Object[] program = inPython(EXAMPLES, "work_queue");
    List<Process> workers = new ArrayList<>();
    for (int host = 1; host <= 3; host++) {
      Object[] role = {"worker", cluster.mnt(host).resolve("tasks")};
      workers.add(cluster.start(host, Shell.words(role, program)));
    }
    Object[] role = {"leader", cluster.mnt(2).resolve("tasks"), workers.size(), tasks};
    String said = cluster.exec(2, Shell.words(role, program)).succeeded().out();
    Shell.awaitSuccess(workers);
    return said;
  }

  void publishWeights() throws Exception {
    Object[] program = inPython(EXAMPLES, "weights");
    Shell.awaitSuccess(
        List.of(
            start(2, program, "weights", "reader"),
            start(3, program, "weights", "reader"),
            start(1, program, "weights", "trainer")));
  }

  private void race(String prefix, Object[][] handOver, Object[][] barrier) throws Exception {
    for (int producer = 0; producer < handOver.length; producer++) {
      String file = create(prefix + "buffer-" + producer);
      Shell.awaitSuccess(
          List.of(
              start(1 + producer, handOver[producer], file, "producer"),
              start(3, handOver[1 - producer], file, "consumer")));
    }
    String file = create(prefix + "table");
    List<Process> ranks = new ArrayList<>();
    for (int rank = 0; rank < 4; rank++) {
      ranks.add(start(3 - rank % 3, barrier[rank % 2], file, rank, 4));
    }
    Shell.awaitSuccess(ranks);
  }

  private String create(String file) throws Exception {
    cluster.exec(1, "truncate", "-s", "1", cluster.mnt(1).resolve(file)).succeeded();
    return file;
  }

  private Process start(int host, Object[] program, String file, Object... role)
      throws IOException {
    Object[] last = {cluster.mnt(host).resolve(file), ROUNDS};
    return cluster.start(host, Shell.words(Shell.words(last, role), program));
  }

  private Object[] inC(String name) throws Exception {
    return Bindings.inC(cluster.shell, EXAMPLES.resolve(name + ".c"), built);
  }

  private static Object[] inPython(Path directory, String name) {
    return Bindings.inPython(directory.resolve(name + ".py"));
  }
}
