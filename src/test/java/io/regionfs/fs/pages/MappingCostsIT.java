package io.regionfs.fs.pages;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.manual.RacingExamples;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Counts the bytes on the wire of an ordinary user's mappings, with {@code mapping_costs.py}. */
@Tag("full")
@Timeout(300)
class MappingCostsIT extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/mapping_costs.py");

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUserWithMemory(3, "after-6.8", "128M");
  }

  @ParameterizedTest
  @CsvSource({"replicas,1", "replicas,2", "stripe,3x64K"})
  void mappingsCostWhatHasChanged(String attribute, String value, @TempDir Path built)
      throws Exception {
    String name = attribute + value;
    Path home = cluster.mnt(1).resolve(name);
    cluster.exec(1, "mkdir", home).succeeded();
    cluster.exec(1, "setfattr", "-n", "user.regionfs." + attribute, "-v", value, home).succeeded();
    for (String program :
        List.of("scattered_stores", "small_writes", "updates", "mapped_again", "stored_alone")) {
      Shell.Result result =
          cluster.exec(
              2,
              "python3",
              PROGRAM,
              program,
              cluster.mnt(2).resolve(name),
              home,
              cluster.mnt(3).resolve(name));
      System.out.print(result.out());
      result.succeeded();
    }
    RacingExamples examples = new RacingExamples(cluster, built);
    examples.raceWithFlags(name);
    if (!name.equals("replicas2")) { // files with copies refuse atomic operations
      examples.race(name);
    }
  }

  @Test
  void sendfileShowsTheFirstWriteAfterALease() throws Exception {
    cluster
        .exec(
            2,
            "python3",
            PROGRAM,
            "sent_after_a_write",
            cluster.mnt(2),
            cluster.mnt(1),
            cluster.mnt(3))
        .succeeded();
  }

  @Test
  void aHomeWithFewAddressesLendsMoreFilesThanItCanMap() throws Exception {
    cluster.restartBehind(3, "env", "REGIONFS_JAVA_OPTS=-Xmx1g", "prlimit", "--as=" + (8L << 30));
    cluster
        .exec(
            3,
            "sh",
            "-ec",
            "cd $0; head -c 60000000 /dev/zero | split -b 300000 - piece",
            cluster.mnt(3))
        .succeeded();
    Shell.Result read =
        cluster.exec(1, "sh", "-ec", "cd $0; cat piece* | wc -c; rm piece*", cluster.mnt(1));
    assertThat(read.out().strip()).isEqualTo("60000000");
  }
}
