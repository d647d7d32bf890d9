package io.regionfs.caching;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Jobs of {@code run} whose data set is five times their memory. */
@SuppressWarnings("try") // closing a cluster waits
@Tag("full")
class DiskCacheIT {
  private static final String JOBS =
      """
      R=$1; mkdir set
      for i in $(seq 130); do head -c 323000 /dev/urandom >set/s$i; done
      for i in 1 2; do head -c 20M /dev/urandom >set/large$i; done
      cat >job <<'END'
      for epoch in 1 2; do diff -r set mnt/set; done
      $1 cache list --json mnt
      END
      for job in first second; do
        "$R" run "$PWD/mnt" --hosts localhost --memory 16M --disk-cache 'my, disk' --disk-cache-size 1G \\
          --cache set=set -- sh -e job "$R" 2>said | tr -d ' \\n' >$job
      done
      echo first $(grep -o '"loadedBytes":[0-9]*' first | head -1) second $(grep -o '"loadedBytes":[0-9]*' second | head -1)
      grep summary said
      echo cached $(find 'my, disk' -name '*-*.regionfs' -exec fincore -bno RES {} + | sort -u)
      "$R" cache clear-disk 'my, disk'; rmdir 'my, disk'
      """;

  @Test
  void twoJobsLoadTheDataSetOnceAndLeaveNoneOfItInThePageCache() throws Exception {
    try (ClusterFixture none = new ClusterFixture()) {
      long bytes = 130 * 323_000 + (40 << 20);
      String out =
          none.shell
              .run("env", "-C", none.directory, "sh", "-ec", JOBS, "jobs", Shell.REGIONFS)
              .succeeded()
              .out();
      long first = Long.parseLong(out.replaceFirst("(?s)first \"loadedBytes\":(\\d+).*", "$1"));
      assertThat(first).isBetween(bytes, bytes + bytes / 50);
      assertThat(out).contains("second \"loadedBytes\":0\n", "cached 0\n", "removed 8");
      // Each byte leaves the disk once: the second epoch finds the mount's pages.
      assertThat(out)
          .containsPattern("loaded 0 B from its origin and 8\\d\\.\\d MiB from the hosts. disks");
    }
  }

  @Test
  void anOriginThatCannotTellFilesApartIsLoadedAgainUnlessItIsImmutable() throws Exception {
    assumeThat(Path.of("/usr/bin/rclone")).as("rclone").exists();
    String jobs =
        """
        export R=$1; mkdir served origin
        cat >write <<'END'
        { head -c 100K /dev/zero; echo $1; head -c 100K /dev/zero; } >served/f; touch -d 2020-01-01 served/f
        END
        job() {
          "$R" run "$PWD/mnt" --hosts localhost --memory 16M --disk-cache disk --cache set=origin $2 \\
            -- sh -ec "cmp served/f mnt/set/f; $1" 2>&1
        }
        sh write 1
        rclone mount --daemon --config /dev/null --cache-dir rclone "$PWD/served" "$PWD/origin"
        job 'sh write 2; $R cache refresh mnt/set; cmp served/f mnt/set/f'
        sh write 3; job true
        echo promised; job true --cache-immutable; job '$R cache refresh mnt/set' --cache-immutable
        """;
    try (ClusterFixture none = new ClusterFixture()) {
      String[] said =
          none.shell
              .run("env", "-C", none.directory, "sh", "-ec", jobs, "jobs", Shell.REGIONFS)
              .succeeded()
              .out()
              .split("promised", -1);
      assertThat(said[0]).contains("for later jobs", "give --cache-immutable", "1 replaced");
      assertThat(said[1])
          .contains("0 replaced", "loaded 0 B from its origin")
          .doesNotContain("cannot tell");
    }
  }

  @Test
  void aPrefetchWarmsTheDiskAndRunSaysOnceThatItIsFull() throws Exception {
    String jobs =
        """
        export R=$1; mkdir set
        for i in $(seq 40); do head -c 1M /dev/urandom >set/$i; done
        job() {
          "$R" run "$PWD/mnt" --hosts localhost --memory 16M --disk-cache $1 --disk-cache-size $2 \\
            --cache set=set -- sh -ec "$3" 2>&1
        }
        job disk 1G '$R prefetch mnt/set'; job disk 1G 'diff -r set mnt/set'
        echo too small; job small 8M 'diff -r set mnt/set; sleep 6'
        """;
    try (ClusterFixture none = new ClusterFixture()) {
      String[] said =
          none.shell
              .run("env", "-C", none.directory, "sh", "-ec", jobs, "jobs", Shell.REGIONFS)
              .succeeded()
              .out()
              .split("too small", -1);
      assertThat(said[0])
          .containsPattern("40 files with 40.0 MiB on the hosts. disks, \\d+ of them only there")
          .contains("loaded 0 B from its origin")
          .doesNotContain("trouble: ");
      assertThat(said[1])
          .containsOnlyOnce("trouble: ")
          .contains("small is full", "--disk-cache-size");
    }
  }

  @Test
  void aDirectoryInMemoryIsRefused() throws Exception {
    try (ClusterFixture none = new ClusterFixture()) {
      Shell.Result doctor = none.shell.run(Shell.REGIONFS, "doctor", "--disk-cache", "/dev/shm/x");
      assertThat(doctor.exit()).isOne();
      assertThat(doctor.out()).contains("/dev/shm/x is on a tmpfs");
      Shell.Result mount = none.mount(none.directory.resolve("mnt"), "--disk-cache", "/dev/shm/x");
      assertThat(mount.exit()).isOne();
      assertThat(mount.err()).contains("is on a tmpfs", "a disk of this host");
      Shell.Result run =
          none.shell.run(
              Shell.REGIONFS,
              "run",
              none.directory.resolve("job"),
              "--hosts=localhost",
              "--disk-cache=/dev/shm/x",
              "--",
              "true");
      assertThat(run.exit()).isOne();
      assertThat(run.err()).contains("is on a tmpfs", "a disk of this host");
    }
  }
}
