package io.regionfs.cli;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * What programs can rely on with shared mappings, on every kernel and wherever the file is. The
 * programs are in {@code shared_mappings.py}, and run on host 2.
 */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class SharedMappingsIT extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/shared_mappings.py");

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
      String attribute = "user.regionfs." + place.attribute;
      cluster.shell.run("setfattr", "-n", attribute, "-v", place.value, directory).succeeded();
    }
  }

  static Stream<Arguments> programs() {
    return Stream.of(
            "every_open",
            "other_descriptors",
            "locked_counter",
            "fresh_reads",
            "appends",
            "direct_descriptors")
        .flatMap(program -> PLACES.stream().map(place -> Arguments.of(program, place.directory)));
  }

  @ParameterizedTest
  @MethodSource("programs")
  void mappingsKeepTheirPromises(String program, String directory) throws Exception {
    Path file = Path.of(directory, program);
    cluster
        .shell
        .run(
            "python3", PROGRAM, program, cluster.mnt(2).resolve(file), cluster.mnt(1).resolve(file))
        .succeeded();
  }
}
