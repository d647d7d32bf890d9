package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.net.verbs.device.FakeHost;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostCardsTest {
  @TempDir private Path root = Path.of("");

  private FakeHost twoCardsAndEfa() throws IOException {
    FakeHost host = new FakeHost(root).address("ib0", "10.1.0.1").address("ib1");
    for (int i = 0; i < 2; i++) {
      host.device("mlx5_" + i, "ib", "4: ACTIVE", "ib" + i);
      host.file("sys/class/infiniband/mlx5_" + i + "/ports/1/rate", "400 Gb/sec (4X NDR)");
    }
    host.device("mlx5_2", "ib", "1: DOWN").device("efa_0", "ib", "4: ACTIVE");
    return host.file("sys/class/infiniband/efa_0/node_type", "7: unspecified");
  }

  @Test
  void anAddressHasItsCardAndTheOthersHaveAReason() throws IOException {
    HostCards cards = new HostCards(twoCardsAndEfa().devices(), (device, address) -> {});
    assertThat(cards.describe(FakeHost.ip("10.1.0.1"), 16, "ib0", false))
        .isEqualTo(
            new HostAddress("10.1.0.1", "10.1.0.0/16", "ib0", "mlx5_0", 400_000, false, false));
    assertThat(cards.unusable())
        .satisfiesExactly(
            card -> assertThat(card.toString()).contains("mlx5_1", "400000", "no IP address"),
            card -> assertThat(card.toString()).contains("efa_0").doesNotContain("address"));
  }

  @ParameterizedTest
  @CsvSource({
    "eth0, 1000, false", "bond0, 2000, false", "vlan7, 2000, false", "bridge, 1000, false",
    "veth, 0, false", "tap0, 0, true", "wg0, 0, true", "vxlan0, 1000, true"
  })
  void onlyTheSpeedOfCardsIsBelieved(String link, int megabits, boolean tunnel) throws IOException {
    FakeHost host = new FakeHost(root);
    link(host, "eth0", 1000, "device");
    link(host, "eth1", 1000, "device");
    link(host, "bond0", 2000, "lower_eth0", "lower_eth1");
    link(host, "vlan7", 2000, "lower_bond0");
    link(host, "veth", 10_000);
    link(host, "bridge", 10_000, "lower_veth", "lower_eth0");
    link(host, "tap0", 10_000, "tun_flags");
    link(host, "vxlan0", 1000, "lower_eth0");
    host.file("sys/class/net/vxlan0/uevent", "DEVTYPE=vxlan\nINTERFACE=vxlan0");
    host.file("sys/class/net/wg0/type", "65534");

    HostCards cards = new HostCards(host.devices(), (device, address) -> {});
    assertThat(cards.describe(FakeHost.ip("10.1.0.1"), 16, link, false))
        .returns(megabits, HostAddress::megabits)
        .returns(tunnel, HostAddress::tunnel);
  }

  private static void link(FakeHost host, String name, int megabits, String... files)
      throws IOException {
    host.file("sys/class/net/" + name + "/speed", String.valueOf(megabits));
    for (String file : files) {
      host.file("sys/class/net/" + name + "/" + file, "");
    }
  }

  @Test
  void aCardThatRefusesLeavesItsAddressToTcp() throws IOException {
    HostCards.Opening refuses =
        (device, address) -> {
          throw new IOException("no driver: install one");
        };
    HostCards cards = new HostCards(twoCardsAndEfa().devices(), refuses);
    assertThat(cards.describe(FakeHost.ip("10.1.0.1"), 16, "ib0", false).rdma()).isFalse();
    assertThat(cards.unusable())
        .contains(new HostCards.Unusable("mlx5_0", 400_000, "no driver: install one"));
  }

  @Test
  void aSecondDeviceOfAnInterfaceIsNoUnusedCard() throws IOException {
    FakeHost host = new FakeHost(root).address("eth0", "10.0.0.1");
    host.device("rxe0", "rxe", "4: ACTIVE", "eth0").device("siw0", "siw", "4: ACTIVE", "eth0");
    HostCards.Opening onlySiw =
        (device, address) -> {
          if (device.name().equals("rxe0")) {
            throw new IOException("the kernel gives the address to siw0");
          }
        };
    HostCards cards = new HostCards(host.devices(), onlySiw);
    assertThat(cards.describe(FakeHost.ip("10.0.0.1"), 24, "eth0", true).device())
        .isEqualTo("siw0");
    assertThat(cards.unusable()).isEmpty();
  }
}
