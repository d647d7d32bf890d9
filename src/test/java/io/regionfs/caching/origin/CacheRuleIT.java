package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.processes.Processes;
import io.regionfs.testing.Seeds;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A program sees in a cache what it would have seen in a read-only mount of the origin at the last
 * refresh, or it gets an error. {@code -Dregionfs.rounds=N} changes the origin more often.
 */
@SuppressWarnings("try") // closing a cluster waits
@Tag("full")
class CacheRuleIT {
  private static final int ROUNDS = Integer.getInteger("regionfs.rounds", 4);
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/cache_rule.py");

  @BeforeEach
  void needsRoot() {
    assumeThat(Processes.ownUser()).as("root, to act as colleagues and to mount").isZero();
  }

  @Test
  void aUserSeesInACacheWhatAReadOnlyMountShows() throws Exception {
    try (ClusterFixture cluster = ClusterFixture.asUser(1, "after-6.8", "-o", "allow_other=no")) {
      compare(cluster, "", false);
      linksThatLeadOutAreKeptButAreNoDataSet(cluster);
      programsKeepTheirIndexesBesideAColleaguesData(cluster);
    }
  }

  @Test
  void rootSeesInACacheWhatAReadOnlyMountShows() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(1)) {
      compare(cluster, "--keep-links", false);
      whatTheReaderCannotListIsClosedToRootToo(cluster);
    }
  }

  @Test
  void aCacheShowsTheSameThroughADiskThatEarlierCachesHaveFilled(@TempDir Path disk)
      throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(1, 1, "--disk-cache", disk)) {
      compare(cluster, "--keep-links", true);
      assertThat(onHost(cluster, "$R cache list $M").succeeded().out())
          .containsPattern("from disk +[1-9]");
    }
  }

  @Test
  void aClosedDirectoryOfACacheDoesNotFailAStageOut() throws Exception {
    try (ClusterFixture none = new ClusterFixture()) {
      asRoot(none, "chmod 755 .; mkdir set; mkdir -m 700 set/closed; touch set/a");
      String job =
          "$0 cache add --user nobody set mnt/set; ! ls mnt/set/closed && echo 1 >mnt/result";
      asRoot(
          none,
          "R='%s'; \"$R\" run \"$PWD/mnt\" --hosts localhost --memory 32M --stage-out out -- sh -ec '%s' \"$R\""
              .formatted(Shell.REGIONFS, job));
      assertThat(none.directory.resolve("out").toFile().list()).containsExactly("result");
    }
  }

  private static void asRoot(ClusterFixture cluster, String script) throws Exception {
    cluster
        .shell
        .run("env", "-C", cluster.directory, "sh", "-ec", "umask 022\n" + script)
        .succeeded();
  }

  /** As the mount's user. $R is the program, and $M the mount. */
  private static Shell.Result onHost(ClusterFixture cluster, String script) throws Exception {
    String program = "R=" + Shell.REGIONFS;
    String mount = "M=" + cluster.mnt(1);
    return cluster.exec(1, "env", "-C", cluster.directory, program, mount, "sh", "-ec", script);
  }

  /**
   * @param anew whether every other round makes a new cache, as a later job does
   */
  private static void compare(ClusterFixture cluster, String option, boolean anew)
      throws Exception {
    long seed = Seeds.choose();
    Path top = cluster.directory.toRealPath().resolve("rule");
    asRoot(cluster, "mkdir rule; cd rule; mkdir origin mounted; mount --bind -o ro origin mounted");
    try {
      for (int round = 0; round < ROUNDS; round++) {
        cluster
            .shell
            .run("/usr/bin/python3", PROGRAM, "change", top, seed + "." + round)
            .succeeded();
        boolean adds = round == 0 || (anew && round % 2 == 0);
        if (adds && round > 0) {
          onHost(cluster, "$R cache remove $M/cache").succeeded();
        }
        String command = adds ? "add " + option + " rule/origin" : "refresh";
        onHost(cluster, "$R cache " + command + " $M/cache").succeeded();
        Shell.Result compared =
            cluster.exec(
                1, "/usr/bin/python3", PROGRAM, "compare", top, cluster.mnt(1).resolve("cache"));
        assertThat(compared.succeeded().out()).as("round %d of seed %d", round, seed).isEmpty();
        assertThat(compared.err()).containsPattern("\\d\\d names");
      }
      assertThat(onHost(cluster, "$R cache refresh $M/cache").succeeded().out())
          .contains("0 added, 0 replaced, 0 removed");
    } finally {
      asRoot(cluster, "umount rule/mounted");
    }
  }

  private static void linksThatLeadOutAreKeptButAreNoDataSet(ClusterFixture cluster)
      throws Exception {
    asRoot(cluster, "mkdir -p all/cats all/subset; echo 1 >all/cats/1; ln -s ../cats all/subset");
    Shell.Result refused = onHost(cluster, "$R cache add all/subset $M/subset");
    assertThat(refused.exit()).isOne();
    assertThat(refused.err()).contains("cache add " + cluster.directory.resolve("all") + " ");

    asRoot(cluster, "echo 2 >all/subset/labels");
    Shell.Result added =
        onHost(
            cluster, "[ ! -e $M/subset ]; $R cache add all/subset $M/subset; cat $M/subset/cats/1");
    assertThat(added.succeeded().out()).endsWith("\n1\n");
    assertThat(added.err()).contains("1 symbolic link leads out", "not cached");
  }

  private static void programsKeepTheirIndexesBesideAColleaguesData(ClusterFixture cluster)
      throws Exception {
    asRoot(
        cluster, "mkdir -p set/train set/.snapshot; echo rows | tee set/train/a set/.snapshot/a");
    String job =
        """
        mkdir $M/job; $R cache add --writable --exclude .snapshot set $M/job/set
        cd $M/job/set/train; [ -w a ]; [ ! -e ../.snapshot ]
        new=$(mktemp -p .); wc -c <a >$new; mv $new index; mkdir -p more/deep; echo x >more/deep/x
        $R prefetch ..; $R cache refresh ..; $R seal ..; cd /
        [ "$(getfattr --only-values -n user.regionfs.origin $M/job/set/train/a 2>/dev/null)" = train/a ]
        $R save $M/job - | tar t
        $R cache remove $M/job/set; cd $M/job; find . -type f | sort; cat set/train/index; rm -r set
        """;
    Shell.Result done = onHost(cluster, job).succeeded();
    assertThat(done.out())
        .contains(
            "2 files sealed", "set/train/index\nset/train/more/", "is an ordinary directory now")
        .endsWith("\n./set/train/index\n./set/train/more/deep/x\n5\n");
    assertThat(done.err()).contains("only the files that programs have made or changed in it");
    assertThat(cluster.directory.resolve("set/train").toFile().list()).containsExactly("a");
  }

  private static void whatTheReaderCannotListIsClosedToRootToo(ClusterFixture cluster)
      throws Exception {
    asRoot(cluster, "chmod 755 .; mkdir set; mkdir -m 700 set/closed; echo 1 >set/closed/1");
    String tries = "ls $M/set/closed || cat $M/set/closed/1";
    assertThat(onHost(cluster, "$R cache add --user nobody set $M/set; " + tries).err())
        .containsPattern("ls: .*Permission denied\ncat: .*Permission denied");
    asRoot(cluster, "chmod 755 set/closed");
    assertThat(onHost(cluster, "$R cache refresh $M/set; " + tries).succeeded().out())
        .endsWith("\n1\n");
  }
}
