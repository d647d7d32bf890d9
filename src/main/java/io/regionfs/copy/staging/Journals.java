package io.regionfs.copy.staging;

import static io.regionfs.base.model.DatabaseJournals.SUFFIXES;
import static io.regionfs.base.model.DatabaseJournals.databaseOf;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Has a stage-out take a database and its journals as one. Names are as in {@link StagingMessages}.
 */
public final class Journals {
  private Journals() {}

  /** Those of these names that are journals of the file. A journal has none of its own. */
  static List<String> of(String database, Set<String> names) {
    return names.isEmpty() || databaseOf(database).isPresent()
        ? List.of()
        : SUFFIXES.stream().map(suffix -> database + suffix).filter(names::contains).toList();
  }

  /** Each of these names that is no journal of another, followed by its journals. */
  static List<List<String>> groups(List<String> names) {
    if (names.size() == 1) {
      return List.of(names);
    }
    Set<String> all = Set.copyOf(names);
    Set<String> journals =
        names.stream().flatMap(name -> of(name, all).stream()).collect(Collectors.toSet());
    return names.stream()
        .filter(name -> !journals.contains(name))
        .map(name -> Stream.concat(Stream.of(name), of(name, all).stream()).toList())
        .toList();
  }

  static boolean hasPair(List<String> names) {
    return names.stream().anyMatch(name -> databaseOf(name).filter(names::contains).isPresent());
  }

  /** Makes one item of each database and its journals, so that one worker copies them. */
  public static List<StagingMessages.Item> join(List<StagingMessages.Item> items) {
    Set<String> databases =
        items.stream()
            .flatMap(item -> item.names().stream())
            .flatMap(name -> databaseOf(name).stream())
            .collect(Collectors.toSet());
    List<StagingMessages.Item> joined = new ArrayList<>();
    Map<String, Integer> places = new HashMap<>();
    for (StagingMessages.Item item : items) {
      List<String> keys =
          item.names().stream()
              .map(name -> databases.contains(name) ? name : databaseOf(name).orElse(name))
              .filter(databases::contains)
              .toList();
      int place = keys.stream().filter(places::containsKey).map(places::get).findFirst().orElse(-1);
      if (place < 0) {
        keys.forEach(key -> places.put(key, joined.size()));
        joined.add(item);
      } else {
        keys.forEach(key -> places.putIfAbsent(key, place));
        joined.set(place, join(joined.get(place), item));
      }
    }
    return joined;
  }

  private static StagingMessages.Item join(StagingMessages.Item one, StagingMessages.Item other) {
    List<String> names = new ArrayList<>(one.names());
    names.addAll(other.names());
    return new StagingMessages.Item(one.bytes() + other.bytes(), names, one.stamp());
  }
}
