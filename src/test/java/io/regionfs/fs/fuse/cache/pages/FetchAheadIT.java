package io.regionfs.fs.fuse.cache.pages;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** A user of host 2 reads files of host 1. The programs are in {@code fetch_ahead.py}. */
@Tag("full")
@Timeout(300)
class FetchAheadIT extends SharedCluster {
  static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/fetch_ahead.py");

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(3, "after-6.8", "--metrics-listen", "127.0.0.1:9470");
  }

  private void run(String program, String directory) throws Exception {
    Path there = cluster.mnt(1).resolve(directory).resolve(program);
    Path here = cluster.mnt(2).resolve(directory).resolve(program);
    Shell.Result result = cluster.exec(2, "python3", PROGRAM, program, there, here);
    System.out.print(result.out());
    result.succeeded();
  }

  @ParameterizedTest
  @CsvSource({"replicas,1", "replicas,2", "stripe,3x64K"})
  void aReaderInSequenceTakesAFetchForEachMibAndSeesEachChange(String attribute, String value)
      throws Exception {
    Path home = cluster.mnt(1).resolve(attribute + value);
    cluster.exec(1, "mkdir", home).succeeded();
    cluster.exec(1, "setfattr", "-n", "user.regionfs." + attribute, "-v", value, home).succeeded();
    run("in_sequence", attribute + value);
    run("changed_ahead", attribute + value);
  }

  @Test
  void eachStreamOfOneThreadIsFetchedAhead() throws Exception {
    run("in_turns", "");
  }

  @ParameterizedTest
  @ValueSource(strings = {"at_random", "direct", "without_a_lease", "at_home"})
  void otherReadersFetchNothingAhead(String program) throws Exception {
    run(program, "");
  }
}
