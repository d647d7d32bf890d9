package io.regionfs.persist;

import io.regionfs.archive.Checksum;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.HexFormat;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** A manifest as it was read from a target. It may be damaged. */
public final class Generation {
  private final long number;
  private final String fingerprint;
  private final boolean hasMark;
  private @Nullable Manifest manifest;
  private String problem = "";

  Generation(long number, byte[] bytes) {
    this.number = number;
    this.fingerprint =
        number + "-" + HexFormat.of().toHexDigits(Checksum.of(ByteBuffer.wrap(bytes)));
    this.hasMark = ManifestFormat.hasMark(bytes);
    try {
      Manifest read = ManifestFormat.read(bytes);
      if (read.generation() == number) {
        manifest = read;
      } else {
        problem = "it is a copy of " + read.key();
      }
    } catch (IllegalArgumentException e) {
      problem = String.valueOf(e.getMessage());
    }
  }

  /** The numbers of a target's generations. */
  public static NavigableSet<Long> numbers(Target target) throws IOException {
    NavigableSet<Long> numbers = new TreeSet<>();
    for (String key : target.list(Keys.MANIFESTS).keySet()) {
      Keys.generationOf(key).stream()
          .filter(n -> Keys.manifest(n).equals(key))
          .forEach(numbers::add);
    }
    return numbers;
  }

  /** Empty if there is no such generation. */
  public static Optional<Generation> read(Target target, long number) throws IOException {
    try {
      return Optional.of(new Generation(number, target.read(Keys.manifest(number))));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** Empty only if the target has no generation. */
  public static Optional<Generation> newest(Target target) throws IOException {
    long pruned = -1;
    for (NavigableSet<Long> all = numbers(target); !all.isEmpty(); all = numbers(target)) {
      Optional<Generation> newest = read(target, all.last());
      if (newest.isPresent()) {
        return newest;
      }
      if (all.last() == pruned) {
        throw new NoSuchFileException(target + "/" + Keys.manifest(pruned));
      }
      pruned = all.last();
    }
    return Optional.empty();
  }

  public long number() {
    return number;
  }

  /** Empty if there is a {@link #problem}. */
  public Optional<Manifest> manifest() {
    return Optional.ofNullable(manifest);
  }

  /** Why there is no manifest. */
  public String problem() {
    return Keys.manifest(number) + " cannot be used, as " + problem;
  }

  /** Differs for the generations of all targets. */
  String fingerprint() {
    return fingerprint;
  }

  /** Whether RegionFS has written it. */
  boolean hasMark() {
    return hasMark;
  }
}
