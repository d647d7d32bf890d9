package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.Progress;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What programs do to the directory, and which directories may continue a target. */
class PersisterTest extends PersistFixture {
  private static final String AFTER_SNAPSHOT = "before create plans.*";
  private static final Persister.Options FORCE =
      new Persister.Options(null, Exclusions.NONE, true, false, QuietRule.DEFAULT);

  /** As a store into a mapping does. */
  private void storeWithoutTrace(String name) throws IOException {
    Path file = tree.resolve(name);
    FileTime time = Files.getLastModifiedTime(file);
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
      channel.write(ByteBuffer.allocate(8).putLong(0, random.nextLong()), LARGE / 2);
    }
    Files.setLastModifiedTime(file, time);
  }

  @Test
  void aMarkerIsLoadedAfterItsShard() throws IOException {
    write("shard", LARGE);
    write("DONE", 0);
    assertThat(GenerationReader.inLoadOrder(persist().manifest()))
        .extracting(Manifest.Entry::name)
        .containsExactly("", "shard", "DONE");
    assertThat(Restore.of(target, OptionalLong.empty()).orElseThrow().presentIn(tree))
        .containsExactlyInAnyOrder("shard", "DONE");
  }

  @Test
  void removalsAppendsAndANewMarkerDoNotDisturbAPass() throws IOException {
    write("shard", LARGE);
    write("log", LARGE);
    write("latest", 5);
    Map<String, Long> before = contents(tree);
    SteppedTarget.Step job =
        any -> {
          Files.delete(tree.resolve("shard"));
          Files.writeString(tree.resolve("log"), "more", StandardOpenOption.APPEND);
          write("latest", 5);
        };
    assertThat(persistWith(AFTER_SNAPSHOT, job).manifest().growing()).containsExactly("log");
    assertThat(contents(load())).isEqualTo(before);
  }

  @Test
  void aStoreThatChangesNoTimeIsFoundBetweenAndDuringPasses() throws IOException {
    write("mapped", LARGE);
    persist();
    storeWithoutTrace("mapped");
    persistWith(AFTER_SNAPSHOT, any -> storeWithoutTrace("mapped"));
    assertThat(sent.bytes()).as("without the failed copy").isEqualTo(LARGE);
    assertRestorable();
    assertNoGarbage();
  }

  @Test
  void aSmallFileThatIsAlwaysOverwrittenIsKeptInMemory() throws IOException {
    write("status.json", LARGE);
    List<Map<String, Long>> states = new ArrayList<>();
    persist(
        tree,
        new SteppedTarget(
            target,
            any -> {
              states.add(contents(tree));
              write("status.json", LARGE);
            }),
        keeping(1));
    assertThat(states).contains(contents(load()));
  }

  @Test
  void filesThatComeAndGoDoNotStarveAPass() throws Exception {
    write("step-1/shard", 10 * LARGE);
    Map<String, Long> checkpoint = contents(tree);
    AtomicBoolean ended = new AtomicBoolean();
    FutureTask<Integer> spool =
        new FutureTask<>(() -> {
          int number = 0;
          for (; !ended.get(); number++) {
            Files.writeString(tree.resolve("tmp" + number), "x");
            Files.deleteIfExists(tree.resolve("tmp" + (number - 200)));
          }
          return number;
        });
    DaemonThreads.start(spool, "spool");
    try {
      Polling.await("a full spool", () -> countNames() > 150);
      persist();
    } finally {
      ended.set(true);
      assertThat(spool.get()).isPositive();
    }
    assertThat(contents(load())).containsAllEntriesOf(checkpoint);
  }

  private long countNames() throws IOException {
    try (Stream<Path> names = Files.list(tree)) {
      return names.count();
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void whatAKilledPassHasLeftInAFullTargetIsDeleted(boolean isFirst) throws IOException {
    if (!isFirst) {
      write("shard", LARGE);
      persist();
    }
    write("shard", LARGE);
    assertThatThrownBy(() ->
            persistWith(
                "after write.*",
                any -> {
                  throw new IOException("killed");
                }))
        .hasMessage("killed");
    int room = target.list(TargetKeys.FILES).size();
    PersistTarget small =
        new SteppedTarget(
            target,
            moment -> {
              if (moment.startsWith("within write")
                  && target.list(TargetKeys.FILES).size() > room) {
                throw new IOException("No space left on device");
              }
            });
    persist(tree, small, keeping(1));
    assertRestorable();
    assertNoGarbage();
  }

  @Test
  void aLoadFindsPrunedKeysInNewerGenerationsOrSaysSo() throws IOException {
    write("shard", 20 * LARGE);
    write("state", 10);
    write("log", 10);
    persist();
    Restore slow = Restore.of(target, OptionalLong.empty()).orElseThrow();
    write("state", 20);
    Files.writeString(tree.resolve("log"), "more", StandardOpenOption.APPEND);
    persist(tree, target, keeping(1));
    Progress progress = new Progress();
    slow.load(top.resolve("copy"), false, progress);
    assertThat(contents(top.resolve("copy"))).containsOnlyKeys("shard", "log");
    assertThat(top.resolve("copy/log")).hasSize(10);
    assertThat(progress.problems()).singleElement().asString().contains("state", "has pruned it");
  }

  @Test
  void aCheckpointThatIsAlwaysOverwrittenFailsWithItsNameUntilItIsExcluded() throws IOException {
    write("a/table.db", 17 << 20);
    write("shard", 10);
    PersistTarget busy = new SteppedTarget(target, any -> storeWithoutTrace("a/table.db"));
    assertThatThrownBy(() -> persist(tree, busy, keeping(1)))
        .hasMessageStartingWith("a/table.db was overwritten");
    assertThat(sent.files()).as("the shard is sent once").isOne();
    assertThat(target.list(TargetKeys.FILES)).hasSize(2);
    assertThat(Generation.numbers(target)).isEmpty();
    persist(
        tree,
        busy,
        new Persister.Options(1, new Exclusions(List.of("*.db")), false, false, QuietRule.DEFAULT));
    assertThat(contents(load())).containsOnlyKeys("shard");
  }

  @ParameterizedTest
  @CsvSource({"-wal", ".wal"})
  void aBusyDatabaseKeepsItsStoredCopyAndNoCheckpointFromTheTarget(String journal)
      throws IOException {
    write("metrics.db", 17 << 20);
    Files.setAttribute(tree.resolve("metrics.db"), "user:regionfs.version", new byte[0]); // open
    persist();
    write("step-1/shard", 2 << 20);
    Map<String, Long> expected = contents(tree);
    write("metrics.db" + journal, 10);
    Persister.Outcome outcome =
        persist(
            tree, new SteppedTarget(target, any -> storeWithoutTrace("metrics.db")), keeping(1));
    assertThat(sent.warnings())
        .singleElement()
        .asString()
        .contains("metrics.db", "stored copy is kept");
    assertThat(outcome.unread()).containsExactly("metrics.db");
    assertThat(contents(load())).isEqualTo(expected);
  }

  @ParameterizedTest
  @CsvSource({"x,a/y", "/x,a/x a/y", "a/,x", "./a/x,a/y x", "**/x,a/y", "a/*,x"})
  void patternsMatchNamesOrPaths(String pattern, String left) throws IOException {
    for (String name : List.of("x", "a/x", "a/y")) {
      write(name, 1);
    }
    persist(
        tree,
        target,
        new Persister.Options(
            1, new Exclusions(List.of(pattern)), false, false, QuietRule.DEFAULT));
    assertThat(contents(load())).containsOnlyKeys(left.split(" ", -1));
  }

  @Test
  void neitherAnotherNorAnEmptiedDirectoryDisplacesAGeneration() throws IOException {
    write("shard", 10);
    persist(tree, target, keeping(7));
    Path other = Files.copy(tree, top.resolve("other"), StandardCopyOption.COPY_ATTRIBUTES);
    Files.move(tree.resolve("shard"), other.resolve("shard"));
    assertThatThrownBy(() -> persist(other, target, keeping(1)))
        .hasMessageContaining("neither written nor loaded");
    assertThatThrownBy(this::persist).hasMessageContaining("has no files");
    assertThat(Generation.numbers(target)).containsExactly(1L);
    assertThat(persist(other, target, FORCE).manifest().header().keep()).isEqualTo(7);
  }

  @Test
  void aJobMayReplaceItsDirectoryButNotLoseItsTarget() throws IOException {
    try (Persister persister =
        new Persister(
            tree,
            target,
            new Persister.Options(1, Exclusions.NONE, false, true, QuietRule.DEFAULT))) {
      persister.persist(new Progress());
      Files.move(tree, top.resolve("old"));
      write("shard", 10);
      persister.persist(new Progress());
      assertRestorable();
      Files.move(top.resolve("target"), top.resolve("unmounted"));
      assertThatThrownBy(() -> persister.persist(new Progress()))
          .hasMessageContaining("2 has disappeared");
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void damageIsFoundAndAnOlderGenerationGoesOn(boolean ofManifest) throws IOException {
    write("shard", LARGE);
    persist();
    write("shard", LARGE);
    Map<String, Long> before = contents(tree);
    Manifest second = persist().manifest();
    Path damaged =
        top.resolve("target").resolve(ofManifest ? second.key() : second.files().get(0).key());
    byte[] bytes = Files.readAllBytes(damaged);
    bytes[bytes.length - 40] ^= 1;
    Files.write(damaged, bytes);
    if (ofManifest) {
      assertThatThrownBy(this::load).hasMessageContainingAll("is damaged", "regionfs generations");
      assertThatThrownBy(() -> Restore.of(target, OptionalLong.empty()))
          .hasMessageContaining("load --generation 1");
    } else {
      assertThat(load(2, tree).problems()).singleElement().asString().contains("wrong checksum");
    }
    assertThat(contents(tree)).isEqualTo(before);
    assertThatThrownBy(this::persist).isInstanceOf(RefusedException.class);
    assertThat(load(1, tree).problems()).isEmpty();
    assertThat(persist().manifest().generation()).isEqualTo(3);
    assertRestorable();
  }

  @ParameterizedTest
  @ValueSource(strings = {"..", ".", "below"})
  void aDirectoryThatEvictsIsRefused(String evicting) throws IOException {
    write("below/shard", 10);
    Files.setAttribute(tree.resolve(evicting), "user:regionfs.evict", "lru".getBytes(UTF_8));
    assertThatThrownBy(this::persist).hasMessageContaining("evicts files");
  }
}
