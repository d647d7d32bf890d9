package io.regionfs.bindings;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.Bindings;
import io.regionfs.testing.cluster.CommonCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The bindings on a cluster without faults. */
class BindingsIT extends CommonCluster {
  @Test
  void racingProgramsLoseAndRepeatNothing(@TempDir Path scratch) throws Exception {
    try (SyncRace race = new SyncRace(cluster, scratch)) {
      race.start();
      race.finish();
    }
  }

  @Test
  void allPartiesOfARoundGetTheSameVerdict(@TempDir Path scratch) throws Exception {
    int rounds = Rounds.of(100, 1500);
    try (SyncRace race = new SyncRace(cluster, scratch)) {
      assertThat(race.verdicts(rounds))
          .hasSize(rounds)
          .allSatisfy(round -> assertThat(round).containsOnly(round.get(0)));
    }
  }

  @Test
  void theModuleAndTheHeaderFollowMultiprocessing(@TempDir Path scratch) throws Exception {
    behave(scratch, "Words", "Barriers", "Queues");
  }

  @Test
  void objectsByPathSurviveRacesAndKills() throws Exception {
    onTwoHosts("objects.py", "Pickling", "Locks", "Barriers");
    onTwoHosts("queues.py", "Race");
  }

  @Test
  @Tag("full")
  void allThatWorksLocallyWorksOnTwoHosts() throws Exception {
    for (String program : LocalObjectsTest.PROGRAMS) {
      onTwoHosts(program);
    }
  }

  @Test
  @Tag("full")
  void theCommandsCountWaitAndMeet(@TempDir Path scratch) throws Exception {
    behave(scratch, "Commands");
  }

  @Test
  @Tag("full")
  void waitsWorkOnTheCopiesOfAWritableCache(@TempDir Path scratch) throws Exception {
    behave(scratch, "Caches");
  }

  @Test
  @Tag("full")
  void pipInstallsTheModuleWithoutADownload(@TempDir Path target) throws Exception {
    assumeThat(cluster.shell.run("python3", "-m", "pip", "-V").exit()).as("pip").isZero();
    String script =
        """
        export PYTHONDONTWRITEBYTECODE=1
        python3 -m pip install --no-index --target "$1" "$0" && cd "$1" && test -e regionfs/py.typed &&
          python3 -c 'from regionfs import Word'\
        """;
    cluster.shell.run("sh", "-c", script, Bindings.PYTHON, target).succeeded();
  }

  private void onTwoHosts(String program, Object... classes) throws Exception {
    String directory = "objects-" + System.nanoTime();
    Path home = cluster.mnt(1).resolve(directory);
    cluster.exec(1, "mkdir", home).succeeded();
    Object[] arguments =
        Shell.words(classes, Seeds.choose(), home, cluster.mnt(2).resolve(directory));
    Object[] command = Bindings.inPython(SyncRace.PROGRAMS.resolve(program));
    cluster.exec(2, Shell.words(arguments, command)).succeeded();
    cluster.exec(1, "rm", "-r", home).succeeded();
  }

  private void behave(Path scratch, Object... classes) throws Exception {
    Files.setAttribute(scratch, "unix:mode", 0755);
    Object racer = Bindings.inC(cluster.shell, SyncRace.PROGRAMS.resolve("racer.c"), scratch)[0];
    Object[] program = Bindings.inPython(SyncRace.PROGRAMS.resolve("behaviour.py"));
    Object[] arguments =
        Shell.words(classes, cluster.mnt(1), cluster.mnt(2), racer, Shell.REGIONFS);
    cluster.exec(2, Shell.words(arguments, program)).succeeded();
  }
}
