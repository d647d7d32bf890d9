package io.regionfs.caching.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.posix.RawNames;
import io.regionfs.proto.CacheRecord;
import io.regionfs.proto.OriginRead;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** What every kind of origin does. The tests share one origin, and use different paths. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init") // set before the first test
abstract class OriginContract {
  Origin origin;
  CacheRecord cache;

  abstract void write(String path, String content) throws IOException;

  abstract void delete(String path) throws IOException;

  private Origin.File imported(String name) throws IOException {
    String path = RawNames.of(name);
    OriginTree tree = origin.tree(cache);
    tree.load(path);
    OriginTree.Found found =
        Objects.requireNonNull(tree.find("", List.of(path), any -> true).get(path));
    return new Origin.File(
        InodeId.ROOT, path, OriginFileVersion.of(found.stat()), found.identity(), Instant.EPOCH);
  }

  /** Null if the origin has not that version. */
  private @Nullable String read(Origin.File file, int offset, int length) {
    byte[] bytes = new byte[length];
    OriginRead range = OriginRead.newBuilder().setOffset(offset).setLength(length).build();
    if (origin.read(
        cache, file, range, (address, count) -> RawMemory.get(address, bytes, 0, count))) {
      return new String(bytes, StandardCharsets.UTF_8);
    }
    assertThat(bytes).containsOnly(0);
    return null;
  }

  @Test
  void theTreeHasFilesAndDirectories() throws IOException {
    write("tree/file", "four");
    write("tree/below/empty", "");
    origin.check(cache);
    OriginTree tree = origin.tree(cache);
    tree.load(new ImportProgress(), bytes -> {});

    try (OriginTree.Listing top = tree.list("tree");
        OriginTree.Listing below = tree.list("tree/below")) {
      assertThat(top.names()).containsExactlyInAnyOrder("file", "below");
      assertThat(below.names()).containsExactly("empty");
    }
    assertThat(tree.find("tree", List.of("file", "below", "none"), any -> true))
        .hasSize(2)
        .hasEntrySatisfying("file", file -> assertThat(file.stat().size()).isEqualTo(4))
        .hasEntrySatisfying("below", below -> assertThat(below.stat().isDirectory()).isTrue());
  }

  @Test
  void aRangeIsReadUnderAnyName() throws IOException {
    write("ä +%20?", "0123456789");
    assertThat(read(imported("ä +%20?"), 3, 4)).isEqualTo("3456");
  }

  @ParameterizedTest
  @ValueSource(strings = {"other", "x", "", "first, longer"})
  void anotherVersionGivesNoByte(String content) throws IOException {
    write("changing", "first");
    Origin.File first = imported("changing");
    do { // until the clock of a filesystem has ticked
      write("changing", content);
    } while (imported("changing").equals(first));
    assertThat(read(first, 2, 3)).isNull();
    assertThat(read(first, 0, 5)).isNull();
  }

  @Test
  void aRemovedFileIsNoFailure() throws IOException {
    write("removed", "bytes");
    Origin.File file = imported("removed");
    delete("removed");
    assertThat(read(file, 0, 5)).isNull();
  }
}
