package io.regionfs.base.model;

import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;

/**
 * A map that drops its eldest entry when a new key makes it too large. It iterates from the eldest
 * entry. Not safe for use by many threads: in {@link #lru}, even {@code get} changes it.
 */
public final class BoundedMap<K, V> extends LinkedHashMap<K, V> {
  private static final int FIRST_CAPACITY = 16;
  private static final float LOAD_FACTOR = 0.75f;

  private final int mostEntries;

  private BoundedMap(int mostEntries, boolean byAccess) {
    super(FIRST_CAPACITY, LOAD_FACTOR, byAccess);
    this.mostEntries = mostEntries;
  }

  /** Drops the entry that was least recently read or written. {@code containsKey} is no read. */
  public static <K, V> Map<K, V> lru(int mostEntries) {
    return new BoundedMap<>(mostEntries, true);
  }

  /** Drops the key that was added first. A new value does not renew its key. */
  public static <K, V> Map<K, V> fifo(int mostEntries) {
    return new BoundedMap<>(mostEntries, false);
  }

  /** The keys of a {@link #fifo} map. */
  public static <K> Set<K> fifoSet(int mostEntries) {
    return Collections.newSetFromMap(fifo(mostEntries));
  }

  @Override
  protected boolean removeEldestEntry(Map.Entry<K, V> eldest) {
    return size() > mostEntries;
  }
}
