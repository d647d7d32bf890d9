package io.regionfs.jobs;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.jobs.agent.HostAddress;
import io.regionfs.net.verbs.disni.FabricRequest.Wish;
import java.io.IOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * An address for each host, and the device. RDMA devices and the software device cannot talk to
 * each other, so either all hosts use RDMA or none does.
 */
record NetworkChoice(Map<String, HostAddress> addresses, boolean rdma) {
  private static final Comparator<HostAddress> BEST_FIRST =
      Comparator.comparing(HostAddress::tunnel)
          .thenComparing(one -> !one.primary())
          .thenComparing(one -> one.ip().contains(":"))
          .thenComparingInt(one -> -one.megabits())
          .thenComparing(HostAddress::interfaceName); // so all hosts take the same rail
  private static final Comparator<HostAddress> FASTEST_FIRST =
      Comparator.comparingInt((HostAddress one) -> -one.megabits()).thenComparing(BEST_FIRST);

  /** TCP costs copies and processor time at both ends, so it must be faster by more than this. */
  private static final int RDMA_WEIGHT = 2;

  /**
   * The choices to try, fastest first: the networks that all hosts are in; for hosts with routers
   * between them, each host's fastest address; and each host's primary address. A host alone takes
   * RDMA first, because the speed of its links does not matter.
   */
  static List<NetworkChoice> candidates(Map<String, List<HostAddress>> hosts, Wish wish) {
    Predicate<HostAddress> unique = uniqueAmong(hosts);
    List<NetworkChoice> all = new ArrayList<>();
    if (wish != Wish.SOFT) {
      all.addAll(candidates(hosts, unique.and(HostAddress::rdma), true));
    }
    if (wish != Wish.VERBS) {
      all.addAll(candidates(hosts, unique, false));
    }
    if (hosts.size() > 1) {
      all.sort(Comparator.comparingLong(choice -> -choice.worth()));
    }
    return all.stream().distinct().toList();
  }

  /** An address that several hosts have is a private bridge, such as Docker's. */
  private static Predicate<HostAddress> uniqueAmong(Map<String, List<HostAddress>> hosts) {
    Map<String, Long> owners =
        hosts.values().stream()
            .flatMap(list -> list.stream().map(HostAddress::ip).distinct())
            .collect(Collectors.groupingBy(Function.identity(), Collectors.counting()));
    return one -> Objects.equals(owners.get(one.ip()), 1L);
  }

  /** The best address of each host that passes a test, if all hosts have one. */
  static Optional<NetworkChoice> where(
      Map<String, List<HostAddress>> hosts, BiPredicate<String, HostAddress> test, boolean rdma) {
    Map<String, List<HostAddress>> passed = new LinkedHashMap<>();
    hosts.forEach(
        (host, all) -> passed.put(host, all.stream().filter(one -> test.test(host, one)).toList()));
    return of(passed, uniqueAmong(hosts), BEST_FIRST, rdma);
  }

  private static List<NetworkChoice> candidates(
      Map<String, List<HostAddress>> hosts, Predicate<HostAddress> usable, boolean rdma) {
    List<NetworkChoice> all = new ArrayList<>();
    for (HostAddress own : hosts.values().iterator().next().stream().sorted(BEST_FIRST).toList()) {
      of(hosts, usable.and(one -> one.network().equals(own.network())), BEST_FIRST, rdma)
          .ifPresent(all::add);
    }
    if (hosts.size() > 1) { // one host alone cannot tell a fast network from a private one
      int known =
          Stream.concat(all.stream(), of(hosts, usable, BEST_FIRST, rdma).stream())
              .mapToInt(NetworkChoice::megabits)
              .max()
              .orElse(0);
      of(hosts, usable, FASTEST_FIRST, rdma)
          .filter(routed -> routed.megabits() > known)
          .ifPresent(all::add);
    }
    of(hosts, usable, BEST_FIRST, rdma).ifPresent(all::add);
    return all;
  }

  private static Optional<NetworkChoice> of(
      Map<String, List<HostAddress>> hosts,
      Predicate<HostAddress> usable,
      Comparator<HostAddress> order,
      boolean rdma) {
    Map<String, HostAddress> chosen = new LinkedHashMap<>();
    hosts.forEach((host, all) ->
        all.stream().filter(usable).min(order).ifPresent(one -> chosen.put(host, one)));
    return chosen.size() == hosts.size()
        ? Optional.of(new NetworkChoice(chosen, rdma))
        : Optional.empty();
  }

  private long worth() {
    return rdma ? worthOfRdma(megabits()) : megabits();
  }

  /** The speed of TCP that is as good. An RDMA card of unknown speed is taken for fast. */
  static long worthOfRdma(int megabits) {
    return megabits == 0 ? Long.MAX_VALUE : (long) RDMA_WEIGHT * megabits;
  }

  /** Of the slowest host; 0: unknown. */
  int megabits() {
    return addresses.values().stream().mapToInt(HostAddress::megabits).min().orElse(0);
  }

  HostAddress addressOf(String host) {
    return Objects.requireNonNull(addresses.get(host));
  }

  String ipOf(String host) {
    return addressOf(host).ip();
  }

  static List<String> ipsOf(String host, List<NetworkChoice> links) {
    return links.stream().map(link -> link.ipOf(host)).toList();
  }

  /** For display: the cards of these links on the first host, as in eth1, eth2. */
  static String cardsOf(List<NetworkChoice> links) {
    return links.stream()
        .map(link -> link.cardOf(link.addresses.values().iterator().next()))
        .collect(Collectors.joining(", "));
  }

  private String cardOf(HostAddress address) {
    return rdma ? address.device() : address.interfaceName();
  }

  /** For display: 10.1.0.0/16 (mlx5_0, 400 Gbit/s). */
  String text() {
    return "%s (%s%s)"
        .formatted(
            some(HostAddress::network),
            some(this::cardOf),
            megabits() == 0 ? "" : ", " + SizeFormat.linkSpeed(megabits()));
  }

  private String some(Function<HostAddress, String> part) {
    return Reporter.some(addresses.values().stream().map(part).distinct().toList());
  }

  /**
   * Whether an address is meant by the option {@code --network}.
   *
   * @param wanted the name of an interface, or IP/BITS
   */
  static boolean matches(String wanted, HostAddress address) {
    String[] parts = wanted.split("/", -1);
    if (parts.length != 2 || !parts[1].matches("\\d{1,3}") || !parts[0].matches("[\\d.]+|.*:.*")) {
      return wanted.equals(address.interfaceName());
    }
    try {
      int bits = Integer.parseInt(parts[1]);
      return HostAddress.network(InetAddress.getByName(parts[0]), bits)
          .equals(HostAddress.network(InetAddress.getByName(address.ip()), bits));
    } catch (IOException e) {
      return false; // not an address
    }
  }
}
