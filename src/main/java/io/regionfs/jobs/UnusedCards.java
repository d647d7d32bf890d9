package io.regionfs.jobs;

import io.regionfs.base.model.SizeFormat;
import io.regionfs.jobs.agent.AgentCall;
import io.regionfs.jobs.agent.HostAddress;
import io.regionfs.jobs.agent.HostCards.Unusable;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** Says in one line which cards would be better than the chosen one, and why they are not used. */
final class UnusedCards {
  private static final int MOST_REASONS = 3;

  private UnusedCards() {}

  /**
   * @param tried the choices that have failed, of which the user knows already
   */
  static Optional<String> line(
      Map<String, AgentCall.Examined> hosts, NetworkChoice choice, List<NetworkChoice> tried) {
    Map<String, List<Unusable>> cards = new LinkedHashMap<>();
    Map<String, Set<String>> owners = new LinkedHashMap<>();
    hosts.forEach((host, examined) -> {
      for (Unusable card : cardsOf(host, examined, choice, tried)) {
        if (isBetter(card.megabits(), choice)) {
          cards.computeIfAbsent(card.reason(), any -> new ArrayList<>()).add(card);
          owners.computeIfAbsent(card.reason(), any -> new LinkedHashSet<>()).add(host);
        }
      }
    });
    String text =
        cards.entrySet().stream()
            .limit(MOST_REASONS)
            .map(one -> {
              Set<String> some = owners.getOrDefault(one.getKey(), Set.of());
              String where = some.size() == hosts.size() ? "" : " of " + Reporter.some(some);
              return names(one.getValue()) + where + ": " + one.getKey();
            })
            .collect(Collectors.joining(". Also "));
    return text.isEmpty() ? Optional.empty() : Optional.of("not using " + text);
  }

  private static List<Unusable> cardsOf(
      String host, AgentCall.Examined examined, NetworkChoice choice, List<NetworkChoice> tried) {
    List<Unusable> cards = new ArrayList<>(examined.unusable());
    HostAddress own = choice.addresses().get(host);
    for (HostAddress address : examined.addresses()) {
      boolean isUsed = choice.rdma() && own != null && address.megabits() <= own.megabits();
      if (address.rdma()
          && !isUsed
          && tried.stream().noneMatch(one -> address.equals(one.addresses().get(host)))) {
        cards.add(
            new Unusable(
                address.device(), address.megabits(), "not all hosts can use such a card"));
      }
    }
    return cards;
  }

  private static boolean isBetter(int megabits, NetworkChoice choice) {
    return choice.rdma()
        ? megabits > choice.megabits()
        : NetworkChoice.worthOfRdma(megabits) >= choice.megabits();
  }

  private static String names(Collection<Unusable> cards) {
    int megabits = cards.stream().mapToInt(Unusable::megabits).max().orElse(0);
    return Reporter.some(cards.stream().map(Unusable::device).distinct().toList())
        + (megabits == 0 ? "" : " (" + SizeFormat.linkSpeed(megabits) + ")");
  }
}
