package io.regionfs.fs.pages;

import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * What programs can rely on with shared mappings, on every kernel and wherever the file is. The
 * programs are in {@code shared_mappings.py}, and run on host 2.
 */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SharedMappingsIT extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/shared_mappings.py");

  private static final String SYSTEM_PYTHON = "/usr/bin/python3";

  /** A directory whose files get this attribute of {@code user.regionfs}. */
  private record Place(String directory, String attribute, String value) {}

  private static final List<Place> PLACES =
      List.of(
          new Place("home", "home", "host-2"),
          new Place("elsewhere", "home", "host-1"),
          new Place("replicated", "replicas", "2"),
          new Place("striped", "stripe", "2x64K"));

  @BeforeAll
  void makeDirectories() throws Exception {
    for (Place place : PLACES) {
      Path directory = Files.createDirectory(cluster.mnt(2).resolve(place.directory));
      Files.setAttribute(directory, "unix:mode", 0777); // the programs may be a user's
      String attribute = "user.regionfs." + place.attribute;
      cluster.shell.run("setfattr", "-n", attribute, "-v", place.value, directory).succeeded();
    }
  }

  private void run(String python, String program) throws Exception {
    List<Object> command =
        new ArrayList<>(List.of(python, PROGRAM, program, cluster.mnt(2), cluster.mnt(1)));
    PLACES.forEach(place -> command.add(place.directory));
    cluster.exec(2, command.toArray()).succeeded();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "every_open",
        "other_descriptors",
        "locked_counter",
        "fresh_reads",
        "appends",
        "padding",
        "uncached_padding",
        "direct_descriptors",
        "sealed",
        "whole_words",
        "write_ahead_log"
      })
  void mappingsKeepTheirPromises(String program) throws Exception {
    run("python3", program);
  }

  @Test
  void aFileOfACacheIsMappedOnBothHosts(@TempDir Path origin) throws Exception {
    Files.writeString(origin.resolve("cached_origin"), "0123456789".repeat(30_000));
    Files.setAttribute(origin, "unix:mode", 0755);
    cluster
        .exec(1, Shell.REGIONFS, "cache", "add", origin, cluster.mnt(1).resolve("cache"))
        .succeeded();
    cluster
        .exec(2, "python3", PROGRAM, "cached_origin", cluster.mnt(2), cluster.mnt(1), "cache")
        .succeeded();
  }

  @Test
  void lmdbKeepsEveryCommit() throws Exception {
    assumeThat(cluster.shell.run("sh", "-c", SYSTEM_PYTHON + " -c 'import lmdb'").exit())
        .as("python3-lmdb is installed")
        .isZero();
    run(SYSTEM_PYTHON, "lmdb_commits");
  }
}
