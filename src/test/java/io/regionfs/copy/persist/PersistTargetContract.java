package io.regionfs.copy.persist;

import static java.nio.file.StandardOpenOption.CREATE;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.threads.ParallelRanges;
import io.regionfs.copy.archive.Checksum;
import io.regionfs.copy.archive.Progress;
import io.regionfs.copy.archive.snapshot.Workers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What holds for generations in every kind of target. */
abstract class PersistTargetContract extends PersistFixture {
  @Test
  void aKeyIsCreatedOnce() throws IOException {
    assertThat(target.list("a/")).isEmpty();
    assertThat(target.read("a/b")).isEmpty();
    assertThatThrownBy(() -> target.open("a/b")).isInstanceOf(NoSuchFileException.class);
    assertThat(IntStream.range(0, 4).parallel().filter(this::creates)).hasSize(1);
    assertThat(target.list("a/")).isEqualTo(Map.of("a/b", 1L));
    target.delete("a/b");
    target.delete("a/b");
    assertThat(target.list("a/")).isEmpty();
  }

  @Test
  void foreignFilesAreFoundUntilAGenerationHasFiles() throws IOException {
    String nested = "other/" + TargetKeys.file(TargetKeys.newPass(1), "step/.metadata", 0);
    for (String key : List.of("9000/.metadata", "notes", nested)) {
      target.create(key, new byte[1]);
    }
    persist();
    ForeignFiles found = ForeignFiles.of(target);
    assertThat(found.keys()).containsExactly("9000/.metadata", "notes");
    assertThat(found.matching(new Exclusions(List.of(".meta*")))).containsExactly("9000/.metadata");
    write("shard", 10);
    persist();
    assertThat(ForeignFiles.of(target).keys()).isEmpty();
  }

  private boolean creates(int content) {
    try {
      return target.create("a/b", new byte[] {(byte) content});
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void oddNamesAndAllSizesComeBack() throws IOException {
    for (String name :
        List.of(
            "a b+%20?#&",
            "new\nline", "back\\..\\slash", " ../x", ("n".repeat(250) + "/").repeat(5) + "f")) {
      write(name, 10);
    }
    for (int size : List.of(0, 4096, 4097, 1 << 20, (17 << 20) + 1)) {
      write("size/" + size, size);
    }
    persist();
    assertRestorable();
    assertThat(persist().isNew()).isFalse();
    assertNoGarbage();
  }

  @Test
  void aFileOfManyRangesHasTheChecksumOfOneReadingAndKeepsItsHoles() throws IOException {
    int range = ParallelRanges.BYTES;
    byte[] bytes = new byte[3 * range + 5];
    try (FileChannel file = FileChannel.open(tree.resolve("sparse"), CREATE, WRITE)) {
      for (int offset : List.of(7, range - 100_000, 2 * range + 70_000)) {
        byte[] data = new byte[200_000];
        new Random(offset).nextBytes(data);
        System.arraycopy(data, 0, bytes, offset, data.length);
        file.write(ByteBuffer.wrap(data), offset);
      }
      file.write(ByteBuffer.allocate(1), bytes.length - 1);
    }

    Manifest.Entry stored = persist().manifest().files().get(0);

    assertThat(stored.checksum()).isEqualTo(Checksum.of(ByteBuffer.wrap(bytes)));
    assertThat(stored.file().segments()).hasSize(3);
    assertRestorable();

    bytes[2 * range + 1]++;
    target.delete(stored.key());
    target.write(
        stored.key(), bytes.length, (into, at) -> into.put(bytes, (int) at, into.remaining()));
    assertThat(load(1, top.resolve("damaged")).problems())
        .singleElement()
        .asString()
        .contains("wrong checksum");
  }

  @Test
  void unchangedAndRenamedFilesAreNotSentAgainEvenAfterALoad() throws IOException {
    write("step.tmp/shard", LARGE);
    String key = persist().manifest().files().get(0).key();
    assertThat(key).endsWith("/step.tmp/shard");
    assertThat(tree.resolve("step.tmp/shard")).hasBinaryContent(target.read(key).orElseThrow());
    tree = load();
    assertThat(persist().isNew()).isFalse();
    Files.move(tree.resolve("step.tmp"), tree.resolve("step"));
    for (int i = 0; i < 3; i++) {
      write("latest", 5);
      persist();
      assertThat(sent.bytes()).isEqualTo(5);
    }
    assertThat(Generation.numbers(target)).containsExactly(3L, 4L);
    assertRestorable();
    assertNoGarbage();
  }

  @Test
  void aMissingFileFailsTheLoadAndIsSentAgain() throws IOException {
    write("shard", LARGE);
    target.delete(persist().manifest().files().get(0).key());
    assertThat(load(1, top.resolve("half")).problems())
        .singleElement()
        .asString()
        .contains("is missing");
    persist();
    assertRestorable();
  }

  @Test
  void aFileThatNeverStopsChangingIsStoredTornAndLastAndKeepsItsWholeCopy() throws IOException {
    MappedRows buffer = new MappedRows(tree.resolve("buffer"));
    persist(tree, target, keeping(1));
    List<String> written = new ArrayList<>();
    PersistTarget busy =
        new SteppedTarget(
            target,
            moment -> {
              buffer.add();
              if (moment.startsWith("after write")) {
                written.add(moment);
              }
            });
    for (int step = 1; step <= 2; step++) {
      write("step-" + step, 2 << 20);
      long counted = buffer.add();
      Persister.Outcome outcome = persist(tree, busy, keeping(1));
      assertThat(outcome.unread()).isEmpty();
      assertThat(outcome.manifest().tornPaths()).containsExactly("buffer");
      assertThat(written).last().asString().endsWith("/buffer");
      assertThat(MappedRows.countIn(load().resolve("buffer"))).isGreaterThanOrEqualTo(counted);
    }
    assertThat(Generation.numbers(target)).containsExactly(1L, 3L);
    assertThat(MappedRows.countIn(load(1).resolve("buffer"))).isZero();

    tree = top.resolve("next job");
    assertThat(load(3, tree).warnings())
        .singleElement()
        .asString()
        .contains("buffer", "torn", "generation 1 has the last whole copy");
    write("log", 10);
    assertThat(persist(tree, target, keeping(1)).manifest().tornPaths()).containsExactly("buffer");
    assertThat(Generation.numbers(target)).containsExactly(1L, 4L);

    Files.writeString(tree.resolve("buffer"), "more", StandardOpenOption.APPEND);
    assertThat(persist(tree, target, keeping(1)).manifest().tornPaths()).isEmpty();
    assertThat(Generation.numbers(target)).containsExactly(5L);
    assertNoGarbage();
  }

  @Test
  void pruningLeavesForeignFiles() throws IOException {
    write("shard", 10);
    String own = persist().manifest().files().get(0).key();
    List<String> foreign =
        List.of(own + ".bak", "files/x", "plans/x", "manifests/x", "manifests/00000000.jsonl");
    for (String key : foreign) {
      target.create(key, new byte[1]);
    }
    write("shard", 11);
    assertThat(persist(tree, target, keeping(1)).pruningFailure()).isEmpty();
    assertThat(target.list(TargetKeys.FILES)).doesNotContainKey(own);
    for (String key : foreign) {
      assertThat(target.read(key).orElseThrow()).hasSize(1);
    }
  }

  /** With 3 generations of the rival, the number of the slow pass is free again. */
  @ParameterizedTest
  @CsvSource({"before write.*,1", "before create manifests.*,1", "before create manifests.*,3"})
  void aSlowPassOfAnotherClusterDisplacesNothing(String moment, int generations)
      throws IOException {
    write("shard", LARGE);
    persist();
    Path rival = load();
    write("stale", LARGE);
    SteppedTarget.Step overtake =
        any -> {
          for (int i = 0; i < generations; i++) {
            Files.writeString(rival.resolve("new-" + i), "new");
            persist(rival, target, keeping(1));
          }
        };
    assertThatThrownBy(() -> persistWith(moment, overtake))
        .hasMessageContaining("neither written nor loaded");
    assertThat(Generation.numbers(target)).containsExactly(1L + generations);
    tree = rival;
    assertRestorable();
    persist();
    assertNoGarbage();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "before write.*",
        "before create manifests.*",
        "after create manifests.*",
        "before delete.*"
      })
  void twoWritersOfOneDirectoryBothSucceed(String moment) throws IOException {
    for (String name : List.of("a", "b", "c")) {
      persist();
      write(name, LARGE);
    }
    persistWith(
        moment,
        any -> {
          write("d", LARGE);
          persist(tree, target, keeping(1));
        });
    assertRestorable();
    assertNoGarbage();
  }

  @Test
  void pruningSparesARunningPass() throws IOException {
    write("a", LARGE);
    Manifest first = persist().manifest();
    write("b", LARGE);
    try (Workers workers = new Workers()) {
      persistWith("before create manifests.*", any -> new Pruner(target, workers).prune(first, 1));
    }
    assertRestorable();
  }

  /** The same process goes on after an outage of the target, and a new one after a kill. */
  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aCrashAtAnyStepLeavesEveryGenerationWhole(boolean survives) throws IOException {
    AtomicInteger stepsLeft = new AtomicInteger(-1);
    PersistTarget failing =
        new SteppedTarget(
            target,
            moment -> {
              if (stepsLeft.decrementAndGet() < 0) {
                throw new IOException("crash " + moment);
              }
            });
    write("kept-0", LARGE);
    rotate(0);
    persist();
    Map<Long, Map<String, Long>> states = new HashMap<>();
    int step = 0;
    for (boolean crashed = true; crashed; step++) {
      states.put(Generation.numbers(target).last(), contents(tree));
      rotate(2 * step + 1);
      try (Persister persister = new Persister(tree, failing, keeping(1))) {
        stepsLeft.set(step);
        boolean finished = catchThrowable(() -> persister.persist(new Progress())) == null;
        crashed = stepsLeft.getAndSet(Integer.MAX_VALUE) < 0;
        for (long number : Generation.numbers(target)) {
          states.putIfAbsent(number, contents(tree));
          assertThat(contents(load(number)))
              .as("seed %d, step %d", seed, step)
              .isEqualTo(states.get(number));
        }
        if (finished || !crashed) {
          assertRestorable();
        }
        rotate(2 * step + 2);
        Persister.Outcome next =
            survives ? persister.persist(new Progress()) : persist(tree, target, keeping(1));
        assertThat(next.pruningFailure()).isEmpty();
      }
      assertRestorable();
      assertNoGarbage();
    }
    assertThat(step).isGreaterThan(12);
  }

  /** Renames one file, replaces the older of two shards, and rewrites the marker. */
  private void rotate(int round) throws IOException {
    Files.move(tree.resolve("kept-" + round), tree.resolve("kept-" + (round + 1)));
    write("shards/" + round, LARGE);
    write("latest", 8);
    Files.deleteIfExists(tree.resolve("shards/" + (round - 2)));
  }
}
