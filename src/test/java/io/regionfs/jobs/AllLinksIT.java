package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.Shell;
import io.regionfs.testing.cluster.SshHosts;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code up} and {@code run} on hosts with four links, eth0 to eth3. */
@SuppressWarnings("try") // the fixture may be interrupted
@Tag("full")
class AllLinksIT {
  private static final int FILE_MIB = 48;

  /** Reads the file, and prints the MiB that each interface has received meanwhile. */
  private static final String READ =
      """
      received() { awk '$1 ~ /^eth/ { print $1, $2 }' /proc/net/dev | sort; }
      dd if=/mnt/r/file iflag=direct bs=1M count=4 status=none >/dev/null; sleep 1 # opens the lanes
      before=$(received)
      dd if=/mnt/r/file iflag=direct bs=1M status=none | cmp - file || exit
      join <(echo "$before") <(received) | awk '{ print int(($3 - $2) / 2 ^ 20) }'\
      """;

  private static List<Integer> mibByLink(SshHosts hosts, String reader) throws Exception {
    return hosts.on(reader, READ).succeeded().out().lines().map(Integer::valueOf).toList();
  }

  @Test
  void upUsesAllLinksThatWorkAlsoOnAHostThatJoinsLater() throws Exception {
    try (SshHosts hosts = new SshHosts(3)) {
      hosts.addLinks(4);
      hosts.on("login", "ip link set gpu02-2 nomaster").succeeded();

      Shell.Result up =
          hosts.on("login", "regionfs up /mnt/r --hosts gpu01,gpu02 --memory 64M").succeeded();
      assertThat(up.err()).contains("not using TCP on 10.79.2.0/24 (eth2), which fails on 2 hosts");
      assertThat(up.out()).contains("TCP on 10.79.0.0/24 (eth0) and 2 more links (eth1, eth3)");
      hosts
          .on("gpu01", "head -c %dM /dev/urandom | tee file >/mnt/r/file".formatted(FILE_MIB))
          .succeeded();
      hosts.on("login", "regionfs up /mnt/r --hosts 'gpu[01-03]'").succeeded();

      for (String reader : List.of("gpu02", "gpu03")) {
        List<Integer> mib = mibByLink(hosts, reader);
        assertThat(mib.get(2)).as("the failed link of %s", reader).isZero();
        assertThat(List.of(mib.get(0), mib.get(1), mib.get(3)))
            .as("the other links of %s", reader)
            .allMatch(share -> share >= FILE_MIB / 6);
      }
      hosts.on("login", "regionfs down /mnt/r --discard").succeeded();
      assertThat(hosts.traces()).isEmpty();
    }
  }

  @Test
  void runLeavesOutLinksThatDropLargeFramesInEitherDirection() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.addLinks(3);
      String narrow = "tc qdisc replace dev %s root tbf rate 100mbit burst 1000 limit 100k";
      hosts.on("gpu02", narrow.formatted("eth1")).succeeded();
      hosts.on("login", narrow.formatted("gpu02-2")).succeeded();
      String run = "regionfs run --hosts gpu01,gpu02 --memory 32M %s /mnt/r -- touch /mnt/r/f";

      assertThat(hosts.on("gpu01", run.formatted("")).succeeded().err())
          .contains("not using TCP on 10.79.1.0/24", "not using TCP on 10.79.2.0/24", "MTU")
          .doesNotContain("more link");
      Shell.Result named = hosts.on("gpu01", run.formatted("--network eth1"));
      assertThat(named.exit()).isNotZero();
      assertThat(named.err()).contains("gets small packets from gpu02 at 10.79.1.", "MTU");
    }
  }

  @Test
  void runTakesAllLinksUnlessOneIsNamed() throws Exception {
    try (SshHosts hosts = new SshHosts(2)) {
      hosts.addLinks(4);
      String run = "regionfs run --hosts gpu01,gpu02 --memory 32M %s /mnt/r -- touch /mnt/r/f";

      assertThat(hosts.on("gpu01", run.formatted("--network all")).succeeded().err())
          .contains("(eth0) and 3 more links (eth1, eth2, eth3)")
          .doesNotContain("not using");
      assertThat(hosts.on("gpu01", run.formatted("--network eth1")).succeeded().err())
          .contains("TCP on 10.79.1.0/24 (eth1)")
          .doesNotContain("more link");
    }
  }
}
