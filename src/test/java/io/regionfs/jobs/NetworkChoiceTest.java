package io.regionfs.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.jobs.agent.AgentCall.Examined;
import io.regionfs.jobs.agent.ClusterPlan;
import io.regionfs.jobs.agent.HostAddress;
import io.regionfs.jobs.agent.HostCards.Unusable;
import io.regionfs.net.verbs.disni.FabricRequest.Wish;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class NetworkChoiceTest {
  private static final HostAddress DOCKER =
      new HostAddress("172.17.0.1", "172.17.0.0/16", "docker0", "", 400_000, false, false);

  private static HostAddress ethernet(int network, int host) {
    return new HostAddress(
        "10.0." + network + "." + host, "10.0." + network + ".0/24", "eth0", "", 1000, true, false);
  }

  private static HostAddress infiniband(int host, boolean usable) {
    return new HostAddress(
        "10.1.0." + host, "10.1.0.0/16", "ib0", usable ? "mlx5_0" : "", 100_000, false, false);
  }

  private static List<String> choices(Wish wish, List<HostAddress> a, List<HostAddress> b) {
    return NetworkChoice.candidates(new TreeMap<>(Map.of("a", a, "b", b)), wish).stream()
        .map(choice -> choice.ipOf("b") + (choice.rdma() ? " RDMA" : ""))
        .toList();
  }

  @Test
  void rdmaComesBeforeTcpOnTheSameNetwork() {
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
    HostAddress a = new HostAddress("10.2.1.1", "10.2.1.0/31", "eth1", "", 400_000, false, false);
    HostAddress b = new HostAddress("10.2.2.1", "10.2.2.0/31", "eth1", "", 400_000, false, false);
    assertThat(choices(Wish.AUTO, List.of(ethernet(0, 1), a), List.of(ethernet(0, 2), b)))
        .containsExactly("10.2.2.1", "10.0.0.2");
  }

  @ParameterizedTest
  @CsvSource({"0", "1000"})
  void aTunnelComesLastEvenWithTheDefaultRoute(int megabits) {
    IntFunction<List<HostAddress>> host =
        n ->
            List.of(
                new HostAddress("100.64.0." + n, "100.64.0.0/24", "a-vpn", "", 0, true, true),
                new HostAddress("10.0.0." + n, "10.0.0.0/24", "eth0", "", megabits, false, false));
    assertThat(choices(Wish.AUTO, host.apply(1), host.apply(2)))
        .containsExactly("10.0.0.2", "100.64.0.2");
  }

  private static HostAddress card(String name, String device, int gigabits, int net, int host) {
    return new HostAddress(
        "10.%d.0.%d".formatted(net, host),
        "10.%d.0.0/16".formatted(net),
        name,
        device,
        1000 * gigabits,
        false,
        false);
  }

  @ParameterizedTest
  @CsvSource({"25, 10.4.0.2", "100, 10.3.0.2 RDMA", "0, 10.3.0.2 RDMA"})
  void aSlowRdmaCardLosesToAFastNetworkWithoutRdma(int gigabits, String first) {
    IntFunction<List<HostAddress>> host =
        i -> List.of(card("eth0", "mlx5_0", gigabits, 3, i), card("hsn0", "", 200, 4, i));
    assertThat(choices(Wish.AUTO, host.apply(1), host.apply(2))).startsWith(first).hasSize(3);
    assertThat(choices(Wish.VERBS, host.apply(1), host.apply(2))).containsExactly("10.3.0.2 RDMA");
  }

  @Test
  void allHostsTakeTheSameRailOfOneSubnet() {
    List<HostAddress> a =
        List.of(card("ib1", "mlx5_1", 400, 1, 11), card("ib0", "mlx5_0", 400, 1, 10));
    List<HostAddress> b =
        List.of(card("ib0", "mlx5_0", 400, 1, 20), card("ib1", "mlx5_1", 400, 1, 21));
    assertThat(NetworkChoice.candidates(Map.of("a", a, "b", b), Wish.AUTO).get(0).text())
        .isEqualTo("10.1.0.0/16 (mlx5_0, 400 Gbit/s)");
  }

  private static Map<String, List<HostAddress>> twoHosts(IntFunction<List<HostAddress>> host) {
    return new TreeMap<>(Map.of("a", host.apply(1), "b", host.apply(2)));
  }

  private static List<String> further(Wish wish, IntFunction<List<HostAddress>> host) {
    Map<String, List<HostAddress>> hosts = twoHosts(host);
    NetworkChoice first = NetworkChoice.candidates(hosts, wish).get(0);
    return NetworkChoice.ipsOf("b", FurtherLinks.beside(first, hosts, List.of()));
  }

  private static List<HostAddress> rails(int count, int host) {
    return IntStream.range(0, count)
        .mapToObj(rail -> card("eth" + rail, "mlx5_" + rail, 100, 10 + rail, host))
        .toList();
  }

  @Test
  void furtherLinksAreAsFastAsTheFirstAndAllHostsHaveThem() {
    IntFunction<List<HostAddress>> host =
        i ->
            List.of(
                card("eth3", "mlx5_3", 100, 13, i),
                card("eth0", "mlx5_0", 100, 10, i),
                card("eth1", "", 100, 11, i),
                card("eth2", "mlx5_2", i == 1 ? 100 : 25, 12, i),
                card("only" + i, "mlx5_4", 100, 20 + i, i),
                card("management", "", 1, 30, i));
    assertThat(further(Wish.SOFT, host)).containsExactly("10.11.0.2", "10.13.0.2");
    assertThat(further(Wish.VERBS, host)).containsExactly("10.13.0.2");
    assertThat(further(Wish.SOFT, i -> rails(10, i))).hasSize(FurtherLinks.MOST_LINKS - 1);
  }

  @Test
  void aSecondAddressACardInTheSameSubnetABridgeAndATunnelAreNoFurtherLinks() {
    IntFunction<List<HostAddress>> host =
        i ->
            List.of(
                card("eth0", "", 0, 10, i),
                card("eth0", "", 0, 11, i),
                card("eth1", "", 0, 10, 100 + i),
                card("kube0", "", 0, 20 + i, 1),
                card("podman0", "", 0, 30, 1),
                new HostAddress("100.64.0." + i, "100.64.0.0/24", "vpn", "", 0, false, true));
    assertThat(further(Wish.SOFT, host)).isEmpty();
  }

  @Test
  void routedRailsAreMatchedByTheirInterfaces() {
    IntFunction<List<HostAddress>> host =
        i -> List.of(card("eth0", "", 400, 10 + i, 1), card("eth1", "", 400, 20 + i, 1));
    assertThat(further(Wish.SOFT, host)).containsExactly("10.22.0.1");
  }

  @Test
  void aJoiningHostTakesTheLinksOfTheClusterUpToTheFirstThatItLacks() {
    List<String> kept = List.of("10.12.0.1", "10.11.0.1", "10.13.0.1");
    ClusterPlan.MountSettings settings = new ClusterPlan.MountSettings(null, "/dev/shm", List.of());
    ClusterPlan plan =
        new ClusterPlan(
            "id",
            "/m",
            "",
            false,
            new ClusterPlan.Access(null, "/tmp"),
            new ClusterPlan.Network(false, false),
            null,
            null,
            List.of(),
            List.of(new ClusterPlan.Member("a", "10.10.0.1", kept, 7470, settings)),
            ClusterPlan.History.ofNew(1));
    Map<String, List<HostAddress>> hosts = twoHosts(i -> rails(4, i));
    NetworkChoice first = NetworkChoice.candidates(hosts, Wish.SOFT).get(0);
    assertThat(NetworkChoice.ipsOf("b", FurtherLinks.ofMembers(first, hosts, plan)))
        .containsExactly("10.12.0.2", "10.11.0.2", "10.13.0.2");

    hosts.put("b", rails(4, 2).stream().filter(one -> !one.ip().equals("10.11.0.2")).toList());
    assertThat(NetworkChoice.ipsOf("b", FurtherLinks.ofMembers(first, hosts, plan)))
        .containsExactly("10.12.0.2");
  }

  private static String unused(List<HostAddress> a, List<HostAddress> b, Unusable... cards) {
    Map<String, Examined> hosts = new TreeMap<>();
    hosts.put("a", new Examined(a, List.of(cards), List.of(), List.of()));
    hosts.put("b", new Examined(b, List.of(cards), List.of(), List.of()));
    NetworkChoice best = NetworkChoice.candidates(Map.of("a", a, "b", b), Wish.AUTO).get(0);
    return UnusedCards.line(hosts, best, List.of()).orElse("");
  }

  @Test
  void onlyBetterCardsAreNamedAsUnused() {
    List<HostAddress> a = List.of(ethernet(0, 1), infiniband(1, true));
    List<HostAddress> b = List.of(ethernet(0, 2), infiniband(2, true));
    assertThat(unused(a, b, new Unusable("mlx5_1", 100_000, "no address"))).isEmpty();
    Unusable[] fast =
        IntStream.range(1, 9)
            .mapToObj(i -> new Unusable("mlx5_" + i, 400_000, "no address"))
            .toArray(Unusable[]::new);
    assertThat(unused(a, b, fast))
        .isEqualTo("not using mlx5_1, mlx5_2, mlx5_3 and 5 more (400 Gbit/s): no address");
    assertThat(unused(a, List.of(ethernet(0, 2))))
        .isEqualTo("not using mlx5_0 (100 Gbit/s) of a: not all hosts can use such a card");
  }
}
