package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.regionfs.copy.archive.Checksum;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.snapshot.Digest;
import io.regionfs.copy.archive.snapshot.FileStatus;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * Says which versions in a directory have the bytes of a generation whose manifest names other
 * versions, as after a load. The note has to fit into one attribute. So it has a checksum of the
 * versions for each group of files, and a changed file spoils its group. The groups of a small
 * generation are single files.
 */
record KnownVersions(Lineage lineage, Workers workers) {
  private static final int MOST_GROUPS = 1024;
  private static final Duration CLOSE_DELAY = Duration.ofSeconds(2);

  /** Notes the versions of the files that have just been loaded. */
  void onLoaded(Generation newest, Manifest loaded, Progress progress) {
    try {
      note(newest, loaded, versionsNow(loaded, CLOSE_DELAY));
    } catch (IOException e) {
      progress.warning("", "the next 'persist' will read all files: " + e.getMessage());
    }
  }

  /**
   * @param newest the note counts until the target has another generation
   * @param versions by name, of files that are as in the manifest
   */
  void note(Generation newest, Manifest manifest, Map<String, String> versions) throws IOException {
    Predicate<Manifest.Entry> isAsStored =
        one -> one.version().equals(versions.getOrDefault(one.name(), one.version()));
    if (!manifest.files().stream().allMatch(isAsStored)) {
      String sums =
          String.join(" ", groups(manifest).stream().map(one -> sum(one, versions)).toList());
      lineage.setVersions(newest.fingerprint() + " " + manifest.generation() + " " + sums);
    }
  }

  /** The digests by version, as far as the note still holds. */
  Map<String, Digest> read(Generation newest, PersistTarget target) throws IOException {
    List<String> note = List.of(lineage.versions().split(" ", -1));
    if (note.size() < 3
        || !note.get(0).equals(newest.fingerprint())
        || !note.get(1).matches("\\d{1,18}")) {
      return Map.of();
    }
    long number = Long.parseLong(note.get(1));
    Optional<Manifest> manifest =
        number == newest.number() ? newest.manifest() : Generation.manifestOf(target, number);
    Map<String, Digest> known = new HashMap<>();
    if (manifest.isPresent()) {
      Map<String, String> versions = versionsNow(manifest.get(), Duration.ZERO);
      Set<String> sums = Set.copyOf(note);
      groups(manifest.get()).stream()
          .filter(group -> sums.contains(sum(group, versions)))
          .flatMap(List::stream)
          .filter(entry -> versions.containsKey(entry.name()))
          .forEach(entry -> known.put(versions.get(entry.name()), entry.digest()));
    }
    return Collections.unmodifiableMap(known);
  }

  private Map<String, String> versionsNow(Manifest manifest, Duration patience) throws IOException {
    long deadline = System.nanoTime() + patience.toNanos();
    Map<String, String> versions = new ConcurrentHashMap<>();
    workers.forEach(
        manifest.files(),
        entry ->
            FileStatus.afterClose(lineage.directory(), entry.name(), deadline)
                .filter(now ->
                    !now.version().isEmpty()
                        && now.stat().size() == entry.file().size()
                        && now.stat().modified().equals(entry.file().modified()))
                .ifPresent(now -> versions.put(now.name(), now.version())));
    return versions;
  }

  /**
   * Files of a similar size, and by name: neither a log nor an old checkpoint spoils many shards.
   */
  private static List<List<Manifest.Entry>> groups(Manifest manifest) {
    int most = manifest.files().size() / MOST_GROUPS + 1;
    List<List<Manifest.Entry>> groups = new ArrayList<>();
    Function<Manifest.Entry, Integer> kind =
        entry -> entry.log() ? -1 : Long.numberOfLeadingZeros(entry.file().size());
    for (var similar : manifest.files().stream().collect(Collectors.groupingBy(kind)).values()) {
      int length = Math.min(most, similar.size() / Long.SIZE + 1);
      for (int at = 0; at < similar.size(); at += length) {
        groups.add(similar.subList(at, Math.min(similar.size(), at + length)));
      }
    }
    return groups;
  }

  private static String sum(List<Manifest.Entry> group, Map<String, String> versions) {
    Checksum sum = new Checksum();
    for (Manifest.Entry entry : group) {
      sum.add(UTF_8.encode(entry.key() + " " + versions.getOrDefault(entry.name(), "") + "\n"));
    }
    return Long.toUnsignedString(sum.value(), Character.MAX_RADIX);
  }
}
