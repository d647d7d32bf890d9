package io.regionfs.persist;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.archive.Members;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * Finds the bytes of a generation's files, also after its keys were pruned: newer generations may
 * have them under others. Thread-safe.
 */
final class StoredBytes {
  private static final String PRUNED =
      "is missing: if a running 'persist' has pruned it, load a newer generation, or raise --keep";

  private final Target target;
  private final BooleanSupplier cancelled;

  @GuardedBy("this")
  private final Map<Manifest.Contents, String> newestKeys = new HashMap<>();

  @GuardedBy("this")
  private final Map<String, Manifest.Entry> newestByName = new HashMap<>();

  private final Set<String> missingKeys = ConcurrentHashMap.newKeySet();

  @GuardedBy("this")
  private Set<Long> searched = Set.of();

  StoredBytes(Target target, BooleanSupplier cancelled) {
    this.target = target;
    this.cancelled = cancelled;
  }

  private interface Opener<T> {
    T open(String key) throws IOException;
  }

  InputStream open(Manifest.Entry entry) throws IOException {
    return open(entry, target::open);
  }

  Target.Stored openRanges(Manifest.Entry entry) throws IOException {
    return open(entry, target::openRanges);
  }

  private <T> T open(Manifest.Entry entry, Opener<T> opener) throws IOException {
    Set<String> tried = new HashSet<>();
    for (String key = entry.key(); tried.add(key); key = otherKey(entry, tried)) {
      try {
        return opener.open(key);
      } catch (NoSuchFileException e) {
        missingKeys.add(key);
        requireWanted();
      }
    }
    throw damaged(entry, PRUNED);
  }

  private synchronized String otherKey(Manifest.Entry entry, Set<String> tried) throws IOException {
    while (tried.contains(keyFor(entry))) {
      Set<Long> numbers = Generation.numbers(target);
      if (numbers.equals(searched)) {
        break;
      }
      newestKeys.clear();
      newestByName.clear();
      for (long number : numbers) {
        for (Manifest.Entry file :
            Generation.manifestOf(target, number).map(Manifest::files).orElse(List.of())) {
          newestKeys.put(file.contents(), file.key());
          newestByName.put(file.file().name(), file);
        }
      }
      searched = numbers;
    }
    return keyFor(entry);
  }

  /**
   * A longer file of the same name may be a log that begins with the bytes. The checksum decides.
   */
  @GuardedBy("this")
  private String keyFor(Manifest.Entry entry) {
    Manifest.Entry later = newestByName.getOrDefault(entry.name(), entry);
    return newestKeys.getOrDefault(
        entry.contents(), (later.file().size() > entry.file().size() ? later : entry).key());
  }

  void requireWanted() throws InterruptedIOException {
    if (cancelled.getAsBoolean()) {
      throw new InterruptedIOException("interrupted");
    }
  }

  Members.DamagedException damaged(Manifest.Entry entry, String how) {
    return new Members.DamagedException(
        target + "/" + entry.key() + " " + (missingKeys.contains(entry.key()) ? PRUNED : how));
  }
}
