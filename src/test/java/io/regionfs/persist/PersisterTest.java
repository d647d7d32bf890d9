package io.regionfs.persist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.archive.Exclusions;
import io.regionfs.archive.Progress;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What programs do to the directory, and which directories may continue a target. */
class PersisterTest extends PersistFixture {
  private static final String AFTER_SNAPSHOT = "before create plans.*";
  private static final Persister.Options FORCE =
      new Persister.Options(null, Exclusions.NONE, true, false);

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
    persist();
    assertThat(Restore.of(target, OptionalLong.empty()).orElseThrow().presentIn(tree))
        .containsExactly("shard", "DONE");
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
    assertThat(sent.bytes()).isEqualTo(2 * LARGE);
    assertRestorable();
    assertNoGarbage();
  }

  @Test
  void aFileThatIsAlwaysOverwrittenFailsWithItsNameUntilItIsExcluded() throws IOException {
    write("a/table.db", LARGE);
    write("shard", 10);
    Target busy = new SteppedTarget(target, any -> storeWithoutTrace("a/table.db"));
    assertThatThrownBy(() -> persist(tree, busy, keeping(1)))
        .hasMessageStartingWith("a/table.db was overwritten");
    assertThat(sent.files()).as("the shard is sent once").isOne();
    assertThat(target.list(Keys.FILES)).hasSize(2);
    assertThat(Generation.numbers(target)).isEmpty();
    persist(tree, busy, new Persister.Options(1, new Exclusions(List.of("*.db")), false, false));
    assertThat(contents(load())).containsOnlyKeys("shard");
  }

  @ParameterizedTest
  @CsvSource({"x,a/y", "/x,a/x a/y", "a/,x", "./a/x,a/y x", "**/x,a/y", "a/*,x"})
  void patternsMatchNamesOrPaths(String pattern, String left) throws IOException {
    for (String name : List.of("x", "a/x", "a/y")) {
      write(name, 1);
    }
    persist(tree, target, new Persister.Options(1, new Exclusions(List.of(pattern)), false, false));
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
        new Persister(tree, target, new Persister.Options(1, Exclusions.NONE, false, true))) {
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
      assertThatThrownBy(this::load).hasMessageContaining("is damaged");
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
