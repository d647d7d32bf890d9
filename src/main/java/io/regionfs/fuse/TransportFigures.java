package io.regionfs.fuse;

import io.regionfs.fuse.transport.Transport;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * How many requests per second each transport has reached on this host.
 *
 * @param rates unmodifiable
 */
record TransportFigures(Map<Transport, Rates> rates) {
  /** How many callers there were when {@link Rates#several} was measured. */
  static final int CALLERS = 4;

  static final TransportFigures NONE = new TransportFigures(Map.of());

  /**
   * How much faster a transport must be that polls. It takes processor time from the programs and
   * nodes that it waits for, which the measured requests do not show.
   */
  private static final double WORTH_POLLING = 1.1;

  /**
   * Requests per second.
   *
   * @param one from one caller
   * @param several from {@link #CALLERS} callers at once
   */
  record Rates(long one, long several) {
    private double mean() {
      return Math.sqrt((double) one * several);
    }

    private Rates best(Rates other) {
      return new Rates(Math.max(one, other.one), Math.max(several, other.several));
    }
  }

  /**
   * The higher figures of two measurements. Other programs can only make figures lower, so the
   * highest ones are the nearest to what a transport can do.
   */
  TransportFigures with(TransportFigures other) {
    Map<Transport, Rates> all = new EnumMap<>(Transport.class);
    all.putAll(rates);
    other.rates.forEach((transport, more) -> all.merge(transport, more, Rates::best));
    return new TransportFigures(Collections.unmodifiableMap(all));
  }

  /** The fastest transport, by the geometric mean of its two rates. */
  TransportChoice choice() {
    Transport best = Transport.THREADS;
    double highest = 0;
    for (Map.Entry<Transport, Rates> entry : rates.entrySet()) {
      double mean = entry.getValue().mean();
      double counted = entry.getKey() == Transport.SPIN ? mean / WORTH_POLLING : mean;
      if (counted > highest) {
        best = entry.getKey();
        highest = counted;
      }
    }
    Rates polling = rates.get(Transport.SPIN);
    boolean pollingIsFaster = best != Transport.SPIN && polling != null && polling.mean() > highest;
    String reason = pollingIsFaster ? "the fastest here that does not poll" : "the fastest here";
    return new TransportChoice(best, reason);
  }

  /** A line for each transport, which {@link #parse} reads. */
  List<String> lines() {
    List<String> lines = new ArrayList<>();
    rates.forEach(
        (transport, rate) -> lines.add(transport.text() + " " + rate.one + " " + rate.several));
    return lines;
  }

  /**
   * @throws IllegalArgumentException if {@link #lines} has not made these lines
   */
  static TransportFigures parse(List<String> lines) {
    Map<Transport, Rates> rates = new EnumMap<>(Transport.class);
    for (String line : lines) {
      String[] words = line.split(" ", -1);
      if (words.length != 3) {
        throw new IllegalArgumentException("no figures of a transport: " + line);
      }
      rates.put(
          Transport.parse(words[0]), new Rates(Long.parseLong(words[1]), Long.parseLong(words[2])));
    }
    return new TransportFigures(Collections.unmodifiableMap(rates));
  }

  @Override
  public String toString() {
    return rates.entrySet().stream()
        .map(
            entry ->
                String.format(
                    Locale.ROOT,
                    "%s: %,d requests/s from one caller, %,d from %d",
                    entry.getKey().text(),
                    entry.getValue().one,
                    entry.getValue().several,
                    CALLERS))
        .collect(Collectors.joining("; "));
  }
}
