package io.regionfs.caching;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the small files of a data set cost an ordinary user: requests, and bytes between hosts. */
@Tag("full")
class SamplesIT extends SharedCluster {
  private static final int OPENS = 80;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(2, "after-6.8", "--metrics-listen", "127.0.0.1:9470");
  }

  @BeforeAll
  void makeDataSets() throws Exception {
    Path origin = Files.createDirectory(cluster.directory.resolve("origin"));
    Files.setPosixFilePermissions(origin, PosixFilePermissions.fromString("rwxrwxrwx"));
    Path regionfs = Shell.TOP.resolve("scripts/regionfs");
    assertThat(run("write", origin)).isEmpty();
    cluster.exec(1, regionfs, "seal", cluster.mnt(1).resolve("sealed")).succeeded();
    cluster.exec(1, regionfs, "cache", "add", origin, cluster.mnt(1).resolve("cache")).succeeded();
  }

  private String run(String test, Path here) throws Exception {
    Path program = Shell.TOP.resolve("src/test/resources/samples.py");
    return cluster
        .exec(2, "/usr/bin/python3", program, test, cluster.mnt(1), here)
        .succeeded()
        .out();
  }

  @Test
  void aFileWhosePagesTheKernelHasMovesNoBytes() throws Exception {
    assertThat(run("warm", cluster.mnt(2))).isEmpty();
  }

  /**
   * The nodes copy a sample out of its keeper's memory, out of the socket, and into the kernel. The
   * keeper's sendmsg(2) and the program's read(2) make five, but count elsewhere. The kernel counts
   * readv(2), by which the software device receives into a target, but not recv(2), by which it
   * fills its own buffer. So a fourth copy through that buffer shows as a sum that is too low.
   */
  @Test
  void theNodesCopyARemoteSampleThreeTimesAndALocalOneTwice() throws Exception {
    run("cold", cluster.mnt(2));
    long before = bytesCopiedByNodes();
    String[] bytes = run("cold", cluster.mnt(2)).strip().split(" ", -1);
    long read = Long.parseLong(bytes[0]);
    long remote = Long.parseLong(bytes[1]);

    assertThat(remote).isBetween(read / 10, read);
    assertThat(bytesCopiedByNodes() - before).isCloseTo(2 * read + remote, withinPercentage(8));
  }

  private long bytesCopiedByNodes() throws IOException {
    long sum = 0;
    for (int host = 1; host <= 2; host++) {
      for (String line : Files.readAllLines(Path.of("/proc/" + cluster.pid(host) + "/io"))) {
        sum += line.matches("[rw]char: .*") ? Long.parseLong(line.replaceAll("\\D", "")) : 0;
      }
    }
    return sum;
  }

  @Test
  void onlySmallSealedFilesAskToBeReadAtOnce() throws Exception {
    String blockSizes =
        """
        cd "$0"; echo x >open; head -c 1048577 /dev/zero >sealed/large
        stat -c %o sealed/0 cache/0 sealed/large open sealed
        """;
    assertThat(cluster.exec(2, "sh", "-ec", blockSizes, cluster.mnt(2)).succeeded().out().lines())
        .containsExactly("1048576", "1048576", "131072", "131072", "131072");
  }

  @Test
  void aCloseSendsNoFlush() throws Exception {
    boolean spared = HostFeatures.ofThisProcess().has(HostFeature.NO_FLUSH);
    assertThat(run("flushes", cluster.mnt(2)))
        .isEqualToIgnoringWhitespace(spared ? "0" : "" + OPENS);
  }

  @Test
  void locksHaveEndedForEveryHostWhenTheCloseReturns() throws Exception {
    assertThat(run("locks", cluster.mnt(2))).isEmpty();
  }
}
