package io.regionfs.fs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * An ordinary user runs Open MPI, HDF5 and Apptainer on several hosts, in a plain directory and on
 * RegionFS. The programs are in {@code hpc/}.
 */
@Tag("full")
@EnabledIfSystemProperty(
    named = "regionfs.apptainer",
    matches = ".+",
    disabledReason = "scripts/test --frameworks runs it")
class HpcProgramsIT extends SharedCluster {
  private static final Path PROGRAMS = Shell.TOP.resolve("src/test/resources/hpc");
  private static final List<String> DIRECTORIES = List.of("plain", "regions");
  private static final String THREE_HOSTS = "10.78.0.1:2,10.78.0.2,10.78.0.3";

  /** mpirun starts its daemons through on-host, and all traffic stays on the hosts' bridge. */
  private static final String MPIRUN =
      """
      mpirun --allow-run-as-root --bind-to none --mca mpi_yield_when_idle 1 \
      --mca plm_rsh_agent "$PROGRAMS/on-host" --mca plm_rsh_no_tree_spawn 1 --mca btl self,vader,tcp \
      --mca btl_tcp_if_include 10.78.0.0/24 --mca oob_tcp_if_include 10.78.0.0/24 \
      """;

  @Override
  protected ClusterFixture start() throws Exception {
    return ClusterFixture.asUser(3, "");
  }

  @BeforeAll
  void makeDirectories() throws Exception {
    for (String name : DIRECTORIES) {
      Files.setAttribute(Files.createDirectory(cluster.directory.resolve(name)), "unix:mode", 0777);
    }
  }

  /** OMPIO's atomic mode mixes writes in the plain directory too. */
  @Test
  void ompioWritesOneFileFromThreeHosts() throws Exception {
    checkCases(
        "--mca io ompio --host " + THREE_HOSTS,
        3,
        "mpi_io.py",
        "collective independent shared_pointer parallel_hdf5");
  }

  @Test
  void romioWritesOneFileFromThreeHosts() throws Exception {
    checkCases(
        "--mca io romio321 --host " + THREE_HOSTS,
        3,
        "mpi_io.py",
        "collective independent shared_pointer atomic_mode parallel_hdf5");
  }

  @Test
  void serialHdf5SharesAFileBetweenHosts() throws Exception {
    checkCases(
        "--host 10.78.0.1,10.78.0.2",
        2,
        "serial_hdf5.py",
        "take_turns locking swmr swmr_from_another_host");
  }

  @Test
  void apptainerRunsAnotherHostsImageAndWritesToABoundDirectory() throws Exception {
    for (String directory : DIRECTORIES) {
      on(1, "$PROGRAMS/apptainer.sh build $PWD/" + directory);
      on(2, "$PROGRAMS/apptainer.sh use $PWD/" + directory);
      assertThat(on(3, "cat " + directory + "/data/output")).isEqualTo("image\ninput\n".repeat(2));
    }
  }

  @Test
  void aContainerHoldsALocalDirectory() throws Exception {
    on(1, "$PROGRAMS/apptainer.sh build $PWD/regions/local && regionfs seal regions/local/model/*");
    // A directory that nobody holds is removed within a second.
    String read = " regions/local/image.sif sh -c 'sleep 2; cat $0; echo $0' {}/weights";
    assertThat(on(2, "regionfs local regions/local/model -- apptainer exec" + read))
        .startsWith("weights\n/dev/shm/");
  }

  private void checkCases(String options, int hosts, String program, String cases)
      throws Exception {
    String python = " /usr/bin/python3 -B -m mpi4py \"$PROGRAMS/%s\" %s".formatted(program, cases);
    List<String> expected =
        DIRECTORIES.stream()
            .flatMap(directory ->
                Stream.of(cases.split(" "))
                    .map(name -> "%s: %s on %d hosts: correct".formatted(directory, name, hosts)))
            .toList();
    assertThat(run("bash", "-c", MPIRUN + options + python).lines()).isEqualTo(expected);
  }

  private String on(int host, String command) throws Exception {
    return run(PROGRAMS.resolve("on-host"), host, command);
  }

  /** As root, in the namespace of the hosts' switch. */
  private String run(Object... command) throws Exception {
    String path =
        "PATH=%s/bin:%s:/usr/sbin:/usr/bin"
            .formatted(System.getProperty("regionfs.apptainer"), Shell.REGIONFS.getParent());
    Object[] environment = {
      "exec",
      "switch",
      "--root",
      "env",
      "-C",
      cluster.directory,
      path,
      "WORK=" + cluster.directory,
      "PROGRAMS=" + PROGRAMS,
      "PYTHONPATH=" + PROGRAMS
    };
    return cluster.cluster(Shell.words(command, environment)).succeeded().out();
  }
}
