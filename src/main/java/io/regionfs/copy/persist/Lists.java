package io.regionfs.copy.persist;

import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** Shortens streams of one step. */
final class Lists {
  private Lists() {}

  static <T> List<T> only(Collection<T> all, Predicate<T> chosen) {
    return all.stream().filter(chosen).toList();
  }

  static <T, V> Set<V> setOf(Collection<T> all, Function<T, V> part) {
    return all.stream().map(part).collect(Collectors.toSet());
  }
}
