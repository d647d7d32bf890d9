package io.regionfs.copy.persist;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.LibC;
import io.regionfs.copy.archive.SampleTree;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;

class DirectoryTargetTest extends PersistTargetContract {
  @Test
  void eachGenerationIsAWholeTreeForCp() throws IOException {
    write("step.tmp/a", LARGE);
    persist();
    Files.move(tree.resolve("step.tmp"), tree.resolve("step"));
    write("step/b", LARGE);
    String directory = persist(tree, target, keeping(1)).manifest().directory().orElseThrow();
    assertThat(contents(top.resolve("target/" + directory))).isEqualTo(contents(tree));
    assertThat(top.resolve("target/files").toFile().list()).hasSize(1);
    assertThat(Files.getPosixFilePermissions(top.resolve("target/files")))
        .isEqualTo(PosixFilePermissions.fromString("rwx------"));
  }

  @Test
  void theHalfWrittenManifestOfAKilledPassIsPruned() throws IOException {
    String half = TargetKeys.manifest(1) + ".regionfs-" + TargetKeys.random();
    target.create(half, new byte[1]);
    persist();
    assertThat(target.list(TargetKeys.MANIFESTS)).containsOnlyKeys(TargetKeys.manifest(1));
  }

  @Test
  void allKindsOfFilesComeBack() throws IOException {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to make devices").isZero();
    assumeThat(System.getProperty("sun.jnu.encoding"))
        .as("as the launcher sets it")
        .isEqualTo("UTF-8");
    SampleTree.make(Files.createDirectory(tree.resolve("sample")));
    persist();
    assertThat(SampleTree.describe(load().resolve("sample")))
        .isEqualTo(SampleTree.describe(tree.resolve("sample")));
    assertThat(persist().isNew()).isFalse();
  }
}
