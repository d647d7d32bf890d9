package io.regionfs.copy.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Against GNU tar, in both directions, on the filesystem of temporary files. */
class ArchiveTest {
  private final Path top;
  private final Path tree;
  private final Path archive;
  private final Path loaded;

  ArchiveTest(@TempDir Path top) {
    this.top = top;
    this.tree = top.resolve("tree");
    this.archive = top.resolve("archive.tar");
    this.loaded = top.resolve("loaded");
  }

  @BeforeEach
  void makeDirectories() throws IOException {
    Files.createDirectory(tree);
    Files.createDirectory(loaded);
  }

  private void makeTree() throws IOException {
    assumeThat(LibC.INSTANCE.getuid()).as("root, to make devices").isZero();
    SampleTree.make(tree);
  }

  private Progress save() throws IOException {
    Progress progress = new Progress();
    try (TreeSaver saver = new TreeSaver(tree.toString(), progress);
        FileChannel out =
            FileChannel.open(archive, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      saver.save(out, archive.toString());
    }
    return progress;
  }

  private Progress load(boolean overwrite) throws IOException {
    Progress progress = new Progress();
    load(overwrite, progress);
    return progress;
  }

  private void load(boolean overwrite, Progress progress) throws IOException {
    try (TreeLoader loader = new TreeLoader(loaded.toString(), overwrite, progress);
        FileChannel in = FileChannel.open(archive, StandardOpenOption.READ)) {
      loader.load(in, ArchiveSource.FILE);
    }
  }

  private void tar(Path directory, String... words) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>(List.of("tar", "-C", directory.toString()));
    command.addAll(List.of("--xattrs", "--xattrs-include=*", "--acls"));
    command.addAll(List.of(words));
    Process process = new ProcessBuilder(command).inheritIO().start();
    assertThat(process.waitFor(1, TimeUnit.MINUTES)).isTrue();
    assertThat(process.exitValue()).isZero();
  }

  @Test
  void everythingComesBack() throws IOException {
    makeTree();
    assertThat(save().problems()).isEmpty();
    assertThat(Files.size(archive)).as("without holes").isLessThan(5 << 20);
    assertThat(load(false).problems()).isEmpty();
    assertThat(SampleTree.describe(loaded)).isEqualTo(SampleTree.describe(tree));
    assertThat(load(true).problems()).isEmpty();
    assertThat(SampleTree.describe(loaded)).isEqualTo(SampleTree.describe(tree));
  }

  @Test
  void gnuTarReadsIt() throws Exception {
    makeTree();
    save();
    tar(loaded, "-xpf", archive.toString());
    assertThat(SampleTree.describe(loaded)).isEqualTo(SampleTree.describe(tree));
  }

  @ParameterizedTest
  @ValueSource(strings = {"1.0", "0.1", "0.0"})
  void archivesOfGnuTarAreRead(String sparse) throws Exception {
    makeTree();
    String version = "--sparse-version=" + sparse;
    tar(tree, "--format=posix", "--sparse", version, "-cf", archive.toString(), ".");
    assertThat(load(false).problems()).isEmpty();
    assertThat(SampleTree.describe(loaded)).isEqualTo(SampleTree.describe(tree));
  }

  /** That format has no attributes, and times in seconds. */
  @Test
  void theOldFormatOfGnuTarIsRead() throws Exception {
    makeTree();
    Process process =
        new ProcessBuilder("tar", "--format=gnu", "--sparse", "-cf", archive.toString(), ".")
            .directory(tree.toFile())
            .start();
    assertThat(process.waitFor()).isZero();
    assertThat(load(false).problems()).isEmpty();
    String bytes = "(?s).* sum (\\d+).*";
    assertThat(SampleTree.describe(loaded).stream().map(line -> line.replaceAll(bytes, "$1")))
        .filteredOn(line -> line.matches("\\d+"))
        .containsExactlyInAnyOrderElementsOf(
            SampleTree.describe(tree).stream()
                .map(line -> line.replaceAll(bytes, "$1"))
                .filter(line -> line.matches("\\d+"))
                .toList());
  }

  private static ArchivedFile file(String name, int type, String link, String sameAs) {
    return new ArchivedFile(
        name,
        type,
        0644,
        0,
        0,
        0,
        0,
        link,
        sameAs.isEmpty() ? null : sameAs,
        0,
        List.of(),
        null,
        java.time.Instant.EPOCH,
        Map.of(),
        null);
  }

  @Test
  void nothingIsMadeOutsideOfTheDirectory() throws IOException {
    Path outside = Files.createDirectory(top.resolve("outside"));
    Files.writeString(outside.resolve("secret"), "x");
    int regular = io.regionfs.base.posix.FileStat.FILE;
    try (FileChannel out =
        FileChannel.open(archive, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      TarWriter writer = new TarWriter(out, true);
      for (ArchivedFile one :
          List.of(
              file("../outside/up", regular, "", ""),
              file("a/../../outside/up", regular, "", ""),
              file(outside + "/absolute", regular, "", ""),
              file("way", io.regionfs.base.posix.FileStat.SYMLINK, outside.toString(), ""),
              file("way/through", regular, "", ""),
              file("stolen", regular, "", "way/secret"),
              file("taken", regular, "", "../outside/secret"),
              file("good", regular, "", ""))) {
        writer.begin(one);
        writer.end();
      }
      writer.finish();
    }
    assertThat(load(false).problems()).hasSize(6);
    try (var left = Files.list(outside)) {
      assertThat(left).containsExactly(outside.resolve("secret"));
    }
    try (var made = Files.list(loaded)) {
      assertThat(made).containsExactlyInAnyOrder(loaded.resolve("way"), loaded.resolve("good"));
    }
  }

  @Test
  void filesThatAreThereStayUnlessTheyAreToBeReplaced() throws IOException {
    Files.writeString(tree.resolve("a"), "new");
    Files.writeString(tree.resolve("b"), "new");
    Files.writeString(loaded.resolve("a"), "old");
    save();
    try (TreeLoader loader = new TreeLoader(loaded.toString(), false, new Progress());
        FileChannel in = FileChannel.open(archive, StandardOpenOption.READ)) {
      assertThat(loader.present(in)).containsExactly("a");
    }
    assertThat(load(false).problems()).hasSize(1);
    assertThat(loaded.resolve("a")).hasContent("old");
    assertThat(loaded.resolve("b")).hasContent("new");
    assertThat(load(true).problems()).isEmpty();
    assertThat(loaded.resolve("a")).hasContent("new");
  }

  @Test
  void aCutOrDamagedArchiveSaysWhere() throws IOException {
    Files.writeString(tree.resolve("a"), "x");
    Files.write(tree.resolve("b"), new byte[100_000]);
    save();
    long size = Files.size(archive);
    try (RandomAccessFile file = new RandomAccessFile(archive.toFile(), "rw")) {
      file.setLength(50_000);
      Progress progress = new Progress();
      assertThatThrownBy(() -> load(true, progress))
          .isInstanceOf(ArchiveException.class)
          .hasMessageContaining("at byte 50000 ")
          .hasMessageContaining("ends early");
      assertThat(progress.files()).isEqualTo(2);
      assertThat(loaded.resolve("b")).doesNotExist();
      file.setLength(size);
      file.seek(3);
      file.write(1);
    }
    assertThatThrownBy(() -> load(true))
        .isInstanceOf(ArchiveException.class)
        .hasMessageContaining("at byte 0 ")
        .hasMessageContaining("no tar archive");
  }

  @Test
  void theArchiveItselfIsLeftOut() throws IOException {
    Files.writeString(tree.resolve("a"), "x");
    Path inside = tree.resolve("archive.tar");
    Progress progress = new Progress();
    try (TreeSaver saver = new TreeSaver(tree.toString(), progress);
        FileChannel out =
            FileChannel.open(inside, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      saver.save(out, inside.toString());
    }
    assertThat(progress.files()).isEqualTo(2);
    assertThat(progress.problems()).isEmpty();
  }

  @Test
  void aChangeMeanwhileIsNoticed() throws IOException {
    Files.writeString(tree.resolve("a"), "x");
    int root = AtSyscalls.openDirectory(tree.toString());
    try (SavedFile file = SavedFile.open(root, "a")) {
      Files.writeString(tree.resolve("a"), "xy", StandardCharsets.UTF_8);
      assertThat(file.change()).contains("changed while");
    } finally {
      LibC.INSTANCE.close(root);
    }
  }
}
