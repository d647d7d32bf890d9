package io.regionfs.fs.pages;

import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Reads and releases of a file that has lost stores. The programs are in refused_stores.py. */
class MarkedFilesIT extends SharedCluster {
  MarkedFilesIT() {
    super(2, 1, "-o", "restart");
  }

  @ParameterizedTest
  @CsvSource({
    "reads_fail, '', ''",
    "reads_fail, replicas, 2",
    "reads_fail, stripe, 2x64K",
    "unnamed_file, '', ''",
    "sealed_file, sealed, 1",
    "releases_fail, '', ''",
    "barrier_is_broken, '', ''"
  })
  void noProgramTakesZerosForRefusedStores(String name, String attribute, String value)
      throws Exception {
    run(name, attribute, value);
  }

  @Test
  void aRestartedNodeKnowsTheMarkOfAnOpenFile() throws Exception {
    assumeThat(HostFeatures.ofThisProcess().has(HostFeature.RESEND)).as("Linux 6.9").isTrue();
    run("restart", "", "");
  }

  private void run(String name, String attribute, String value) throws Exception {
    Path directory = cluster.mnt(1).resolve(name + attribute);
    cluster.exec(1, "mkdir", directory).succeeded();
    cluster.exec(1, Shell.REGIONFS, "quota", "set", directory, "--bytes", "1M").succeeded();
    if (!attribute.isEmpty()) {
      cluster
          .exec(1, "setfattr", "-n", "user.regionfs." + attribute, "-v", value, directory)
          .succeeded();
    }
    cluster
        .exec(
            2,
            "env",
            "PYTHONPATH=" + Shell.TOP.resolve("src/main/python"),
            "/usr/bin/python3",
            "-B",
            Shell.TOP.resolve("src/test/resources/refused_stores.py"),
            name,
            Shell.REGIONFS,
            directory,
            cluster.mnt(2).resolve(directory.getFileName()))
        .succeeded();
  }
}
