package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.Exclusions;
import io.regionfs.copy.archive.Checksum;
import io.regionfs.copy.archive.Progress;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.OptionalLong;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A directory with files, and a target. */
@SuppressWarnings("NullAway.Init") // set before each test
abstract class PersistFixture {
  static final int LARGE = 100_000;

  final long seed = Seeds.choose();
  final Random random = new Random(seed);
  @TempDir Path top;
  Path tree;
  PersistTarget target;

  /** By the last {@link #persist}. */
  Progress sent;

  PersistTarget newTarget() throws IOException {
    return new DirectoryTarget(top.resolve("target"));
  }

  @BeforeEach
  void open() throws IOException {
    tree = Files.createDirectory(top.resolve("tree"));
    target = newTarget();
  }

  @AfterEach
  void close() throws IOException {
    target.close();
  }

  /** No generation becomes quiet, however slowly the test runs. */
  static Persister.Options keeping(int generations) {
    return new Persister.Options(
        generations,
        Exclusions.NONE,
        false,
        false,
        new QuietRule(Duration.ofDays(1), Exclusions.NONE));
  }

  Persister.Outcome persist() throws IOException {
    return persist(tree, target, keeping(2));
  }

  Persister.Outcome persist(Path from, PersistTarget to, Persister.Options options)
      throws IOException {
    sent = new Progress();
    try (Persister persister = new Persister(from, to, options)) {
      return persister.persist(sent);
    }
  }

  Persister.Outcome persistWith(String moments, SteppedTarget.Step action) throws IOException {
    return persist(tree, SteppedTarget.once(target, moments, action), keeping(2));
  }

  Path load() throws IOException {
    return load(Generation.numbers(target).last());
  }

  Path load(long generation) throws IOException {
    Path loaded = Files.createTempDirectory(top, "loaded").resolve("tree");
    assertThat(load(generation, loaded).problems()).isEmpty();
    return loaded;
  }

  Progress load(long generation, Path into) throws IOException {
    Progress progress = new Progress();
    Restore.of(target, OptionalLong.of(generation)).orElseThrow().load(into, true, progress);
    return progress;
  }

  void write(String name, int size) throws IOException {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    Files.createDirectories(tree.resolve(name).resolveSibling(""));
    Files.write(tree.resolve(name), bytes);
  }

  /** The checksums of the regular files. */
  static Map<String, Long> contents(Path directory) throws IOException {
    Map<String, Long> sums = new TreeMap<>();
    try (Stream<Path> all = Files.walk(directory)) {
      for (Path file : all.filter(Files::isRegularFile).toList()) {
        sums.put(
            directory.relativize(file).toString(),
            Checksum.of(ByteBuffer.wrap(Files.readAllBytes(file))));
      }
    }
    return sums;
  }

  void assertRestorable() throws IOException {
    assertThat(contents(load())).as("seed %d", seed).isEqualTo(contents(tree));
  }

  void assertNoGarbage() throws IOException {
    Set<String> needed = new HashSet<>();
    for (long number : Generation.numbers(target)) {
      Generation.read(target, number)
          .flatMap(Generation::manifest)
          .orElseThrow()
          .files()
          .forEach(file -> needed.add(file.key()));
    }
    assertThat(target.list(TargetKeys.FILES)).containsOnlyKeys(needed);
    assertThat(target.list(TargetKeys.PLANS).keySet())
        .hasSameElementsAs(
            needed.stream()
                .map(key -> TargetKeys.PLANS + TargetKeys.passOf(key).orElseThrow())
                .toList());
  }
}
