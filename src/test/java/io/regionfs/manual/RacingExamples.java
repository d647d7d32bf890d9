package io.regionfs.manual;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Runs the hand-over and the barrier of docs/examples, which check each byte that they get. */
public final class RacingExamples {
  private static final Path EXAMPLES = Shell.TOP.resolve("docs/examples");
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
    Object[][] handOver = {inC("handover"), inPython("handover")};
    Object[][] barrier = {inC("barrier"), inPython("barrier")};
    for (int producer = 0; producer < handOver.length; producer++) {
      String file = create(directory + "/buffer-" + producer);
      Shell.awaitSuccess(
          List.of(
              start(1 + producer, handOver[producer], file, "producer"),
              start(3, handOver[1 - producer], file, "consumer")));
    }
    String file = create(directory + "/table");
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
    Path program = built.resolve(name);
    Path source = EXAMPLES.resolve(name + ".c");
    cluster.shell.run("cc", "-Wall", "-Werror", "-O2", "-o", program, source).succeeded();
    return new Object[] {program};
  }

  private static Object[] inPython(String name) {
    return new Object[] {"python3", EXAMPLES.resolve(name + ".py")};
  }
}
