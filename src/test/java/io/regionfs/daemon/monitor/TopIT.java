package io.regionfs.daemon.monitor;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.daemon.admin.ActivityReply;
import io.regionfs.daemon.admin.Json;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What {@code top} shows of programs that keep running. */
@SuppressWarnings("try") // closing a cluster waits
@Tag("full")
class TopIT {
  private static final String RENAMES =
      """
      R=$1 A=$2 B=$3; mkdir $A/run; exec 3>>$A/run/old
      (while [ ! -e stop ]; do echo x >>$A/saving; mv $A/saving $A/latest; echo x >&3; sleep 0.05; done) &
      head -c 1M /dev/urandom >&3; mv $B/run/old $B/run/new; mv $B/run $B/moved; sleep 1
      touch stop; wait; "$R" top --json -n1 $A
      """;

  private static final String READS =
      """
      R=$1; mkdir set; for i in $(seq 40); do head -c 1M /dev/urandom >set/$i; done
      cat >job <<'END'
      (while [ ! -e stop ]; do for f in mnt/set/*; do dd if=$f of=/dev/null bs=1M iflag=direct status=none; done; done) &
      $1 top -b -n5 -d1 mnt; touch stop; wait
      END
      "$R" run "$PWD/mnt" --hosts localhost --memory 16M -o nopassthrough --disk-cache disk --cache set=set -- sh -e job "$R"
      """;

  private static String run(ClusterFixture cluster, String script, Object first, Object second)
      throws Exception {
    return cluster
        .shell
        .run(
            "env",
            "-C",
            cluster.directory,
            "sh",
            "-ec",
            script,
            "sh",
            Shell.REGIONFS,
            first,
            second)
        .succeeded()
        .out();
  }

  @Test
  void filesHaveTheirPresentNamesOnceWhicheverHostHasRenamedThem() throws Exception {
    try (ClusterFixture cluster = new ClusterFixture(2, 1, "-o", "nopassthrough")) {
      String out = run(cluster, RENAMES, cluster.mnt(1), cluster.mnt(2));
      ActivityReply top = Json.convert(Json.parseObject(out.strip()), ActivityReply.class);
      assertThat(top.files())
          .extracting(ActivityReply.FileUse::path)
          .containsExactlyInAnyOrder("/latest", "/moved/new");
      assertThat(top.hosts().stream().flatMap(host -> host.largest().stream()))
          .extracting(ActivityReply.FileMemory::path)
          .contains("/moved/new");
    }
  }

  @Test
  void laterEpochsComeFromMemoryAndDisks() throws Exception {
    try (ClusterFixture none = new ClusterFixture()) {
      assertThat(run(none, READS, "", ""))
          .containsPattern("[KMG]iB from memory, \\S+ [KMG]iB from disks, 0 B from origins");
    }
  }
}
