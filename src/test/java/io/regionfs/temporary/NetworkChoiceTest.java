package io.regionfs.temporary;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.temporary.agent.HostAddress;
import io.regionfs.verbs.disni.FabricRequest.Wish;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class NetworkChoiceTest {
  private static final HostAddress DOCKER =
      new HostAddress("172.17.0.1", "172.17.0.0/16", "docker0", false, 400_000, false);

  private static HostAddress ethernet(int network, int host) {
    return new HostAddress(
        "10.0." + network + "." + host, "10.0." + network + ".0/24", "eth0", false, 1000, true);
  }

  private static HostAddress infiniband(int host, boolean usable) {
    return new HostAddress("10.1.0." + host, "10.1.0.0/16", "ib0", usable, 100_000, false);
  }

  private static List<String> choices(Wish wish, List<HostAddress> a, List<HostAddress> b) {
    return NetworkChoice.candidates(new TreeMap<>(Map.of("a", a, "b", b)), wish).stream()
        .map(choice -> choice.ipOf("b") + (choice.rdma() ? " RDMA" : ""))
        .toList();
  }

  @Test
  void rdmaComesFirstAndThenTheFastestNetwork() {
    List<HostAddress> a = List.of(DOCKER, ethernet(0, 1), infiniband(1, true));
    List<HostAddress> b = List.of(DOCKER, ethernet(0, 2), infiniband(2, true));
    assertThat(choices(Wish.AUTO, a, b)).containsExactly("10.1.0.2 RDMA", "10.1.0.2", "10.0.0.2");
    assertThat(choices(Wish.SOFT, a, b)).containsExactly("10.1.0.2", "10.0.0.2");
    assertThat(choices(Wish.VERBS, a, b)).containsExactly("10.1.0.2 RDMA");
  }

  @Test
  void oneHostWithoutRdmaDecidesForAll() {
    assertThat(choices(Wish.AUTO, List.of(infiniband(1, true)), List.of(infiniband(2, false))))
        .containsExactly("10.1.0.2");
  }

  @Test
  void hostsInDifferentNetworksUseTheirPrimaryAddresses() {
    assertThat(
            choices(
                Wish.AUTO,
                List.of(DOCKER, ethernet(1, 1)),
                List.of(DOCKER, infiniband(2, true), ethernet(2, 2))))
        .containsExactly("10.0.2.2");
  }

  @Test
  void aNetworkIsNamedByItsInterfaceOrItsPrefix() {
    assertThat(List.of("eth0", "10.0.0.0/8", "10.0.3.9/23"))
        .allMatch(wanted -> NetworkChoice.matches(wanted, ethernet(2, 1)));
    assertThat(List.of("eth1", "10.0.3.0/24", "fd00::/8", "10.0.0.0/x"))
        .noneMatch(wanted -> NetworkChoice.matches(wanted, ethernet(2, 1)));
  }

  @Test
  void aFastRoutedNetworkComesBeforeASharedManagementNetwork() {
    HostAddress a = new HostAddress("10.2.1.1", "10.2.1.0/31", "eth1", false, 400_000, false);
    HostAddress b = new HostAddress("10.2.2.1", "10.2.2.0/31", "eth1", false, 400_000, false);
    assertThat(choices(Wish.AUTO, List.of(ethernet(0, 1), a), List.of(ethernet(0, 2), b)))
        .containsExactly("10.2.2.1", "10.0.0.2");
  }
}
