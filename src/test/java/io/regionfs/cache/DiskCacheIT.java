package io.regionfs.cache;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.Shell;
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
