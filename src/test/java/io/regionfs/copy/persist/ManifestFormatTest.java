package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The sample is a target as 0.6.0 has written it. Never change it: add one for a new version. */
class ManifestFormatTest extends PersistFixture {
  private static final Path SAMPLE =
      Path.of("src/test/resources/io/regionfs/copy/persist/version-1");

  @Override
  PersistTarget newTarget() throws IOException {
    try (Stream<Path> all = Files.walk(SAMPLE)) {
      for (Path file : all.toList()) {
        Files.copy(file, top.resolve("target").resolve(SAMPLE.relativize(file)));
      }
    }
    return super.newTarget();
  }

  @Test
  void version1IsLoadedContinuedAndPruned() throws IOException {
    tree = load();
    assertThat(tree.resolve("latest/shard")).hasContent("weights");
    assertThat(Files.isSameFile(tree.resolve("step-1/shard"), tree.resolve("twin"))).isTrue();
    assertThat(Files.getAttribute(tree.resolve("twin"), "user:loss")).isEqualTo(new byte[] {-1, 0});
    assertThat(Files.getAttribute(tree.resolve("twin"), "unix:mode")).isEqualTo(0100640);
    assertThat(Files.getLastModifiedTime(tree.resolve("twin")))
        .hasToString("2026-01-02T03:04:05.123456789Z");
    assertThat(tree.resolve("hole")).hasBinaryContent(new byte[16]);
    assertThat(AtSyscalls.stat(tree + "/caf\351").size()).isEqualTo(7);
    write("next", 3);
    persist(tree, target, keeping(1));
    assertThat(sent.bytes()).isEqualTo(3);
    assertNoGarbage();
  }

  @Test
  void version1IsWrittenAsItWas() throws IOException {
    byte[] bytes = target.read(TargetKeys.manifest(1)).orElseThrow();
    assertThat(ManifestFormat.write(ManifestFormat.read(bytes))).isEqualTo(bytes);
  }

  @Test
  void everyCutAndEveryChangedByteIsFound() throws IOException {
    byte[] bytes = target.read(TargetKeys.manifest(1)).orElseThrow();
    for (int at = 0; at < bytes.length; at++) {
      assertThat(Generation.of(1, Arrays.copyOf(bytes, at)).manifest()).isEmpty();
      byte[] changed = bytes.clone();
      changed[at] ^= (byte) (1 << random.nextInt(8));
      assertThat(Generation.of(1, changed).manifest()).isEmpty();
    }
  }

  @Test
  void aLaterVersionIsNamed() {
    byte[] later = "{\"format\":\"regionfs-generation\",\"version\":2}\n".getBytes(UTF_8);
    assertThat(Generation.of(1, later).problem()).contains("version 2 needs a newer RegionFS");
  }

  @Test
  void noKeyLeadsOutOfTheTarget() throws IOException {
    Manifest sample = ManifestFormat.read(target.read(TargetKeys.manifest(1)).orElseThrow());
    Manifest.Entry file = sample.files().get(0);
    Manifest.Entry outside =
        new Manifest.Entry(file.file(), file.key() + "/../../../../x", 0, false);
    byte[] bytes = ManifestFormat.write(new Manifest(sample.header(), List.of(outside)));
    assertThat(Generation.of(1, bytes).manifest()).isEmpty();
  }
}
