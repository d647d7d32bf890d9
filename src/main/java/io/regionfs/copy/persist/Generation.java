package io.regionfs.copy.persist;

import io.regionfs.copy.archive.Checksum;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.HexFormat;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;

/**
 * A manifest as it was read from a target. It may be damaged, and then has a problem instead.
 *
 * @param fingerprint differs for the generations of all targets
 * @param hasMark whether RegionFS has written it
 */
public record Generation(
    long number, String fingerprint, boolean hasMark, Optional<Manifest> manifest, String problem) {
  static Generation of(long number, byte[] bytes) {
    String print = number + "-" + HexFormat.of().toHexDigits(Checksum.of(ByteBuffer.wrap(bytes)));
    try {
      Manifest read = ManifestFormat.read(bytes);
      if (read.generation() != number) {
        throw new IllegalArgumentException("it is a copy of " + read.key());
      }
      return new Generation(number, print, true, Optional.of(read), "");
    } catch (IllegalArgumentException e) {
      String why = TargetKeys.manifest(number) + " cannot be used, as " + e.getMessage();
      return new Generation(number, print, ManifestFormat.hasMark(bytes), Optional.empty(), why);
    }
  }

  /** The numbers of a target's generations. */
  public static NavigableSet<Long> numbers(PersistTarget target) throws IOException {
    NavigableSet<Long> numbers = new TreeSet<>();
    for (String key : target.list(TargetKeys.MANIFESTS).keySet()) {
      TargetKeys.generationOf(key).ifPresent(numbers::add);
    }
    return numbers;
  }

  /** Empty if there is no such generation. */
  public static Optional<Generation> read(PersistTarget target, long number) throws IOException {
    return target.read(TargetKeys.manifest(number)).map(bytes -> of(number, bytes));
  }

  /** Empty only if the target has no generation. */
  public static Optional<Generation> newest(PersistTarget target) throws IOException {
    long pruned = -1;
    for (NavigableSet<Long> all = numbers(target); !all.isEmpty(); all = numbers(target)) {
      Optional<Generation> newest = read(target, all.last());
      if (newest.isPresent()) {
        return newest;
      }
      if (all.last() == pruned) {
        throw new NoSuchFileException(target + "/" + TargetKeys.manifest(pruned));
      }
      pruned = all.last();
    }
    return Optional.empty();
  }

  /** Empty if it is missing or damaged. */
  static Optional<Manifest> manifestOf(PersistTarget target, long number) throws IOException {
    return read(target, number).flatMap(Generation::manifest);
  }
}
