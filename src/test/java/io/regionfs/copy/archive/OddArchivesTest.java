package io.regionfs.copy.archive;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Archives that are damaged or made by hand, and trees that are unusual. */
class OddArchivesTest {
  private final Path top;
  private final Path target;
  private final ByteArrayOutputStream archive = new ByteArrayOutputStream();
  private final Progress progress = new Progress();

  OddArchivesTest(@TempDir Path top) throws IOException {
    this.top = top;
    this.target = Files.createDirectory(top.resolve("target"));
  }

  private void header(char type, String name, long size) {
    TarHeader header = new TarHeader(type, name);
    header.mode(04755);
    header.size(size);
    archive.writeBytes(header.sealed());
  }

  private void member(char type, String name, byte[] bytes) {
    header(type, name, bytes.length);
    archive.writeBytes(Arrays.copyOf(bytes, bytes.length + TarHeader.padding(bytes.length)));
  }

  private void file(String name) {
    member('0', name, "new".getBytes(ISO_8859_1));
  }

  private void extended(String key, String value) {
    PaxRecords pax = new PaxRecords();
    pax.put(key, value);
    member('x', "extended", pax.encode());
  }

  private void zeros(int blocks) {
    archive.writeBytes(new byte[blocks * TarHeader.BLOCK]);
  }

  private void load(byte[] bytes, ArchiveSource source) throws IOException {
    load(bytes, source, true);
  }

  private void load(byte[] bytes, ArchiveSource source, boolean overwrite) throws IOException {
    Path file = Files.write(top.resolve("archive"), bytes);
    try (TreeLoader loader = new TreeLoader(target.toString(), overwrite, progress);
        FileChannel in = FileChannel.open(file)) {
      loader.load(in, source);
    }
  }

  private void load() throws IOException {
    load(archive.toByteArray(), ArchiveSource.PIPE);
  }

  private void endAndLoad() throws IOException {
    zeros(2);
    load();
  }

  private static List<String> names(Path directory) throws IOException {
    try (Stream<Path> paths = Files.list(directory)) {
      return paths.map(path -> path.getFileName().toString()).sorted().toList();
    }
  }

  private List<String> reasons() {
    return progress.problems().stream().map(Progress.Problem::reason).toList();
  }

  @Test
  void theLastMemberOfANameCounts() throws IOException {
    Files.writeString(target.resolve("foreign"), "mine");
    Files.createDirectory(target.resolve("foreign-directory"));
    extended("mtime", "1000");
    header('5', "directory/", 0);
    member('0', "file", "old".getBytes(ISO_8859_1));
    file("was-file");
    header('5', "was-directory/", 0);
    file("foreign");
    extended("mtime", "2000");
    header('5', "./directory/", 0);
    file("./file");
    header('5', "was-file/", 0);
    extended("mtime", "3000");
    file("was-directory");
    file("foreign");
    header('5', "foreign-directory/", 0);
    file("foreign-directory");
    zeros(2);
    load(archive.toByteArray(), ArchiveSource.PIPE, false);
    assertThat(progress.problems())
        .map(Progress.Problem::file)
        .containsExactly("foreign", "foreign", "foreign-directory");
    assertThat(target.resolve("foreign")).hasContent("mine");
    assertThat(target.resolve("file")).hasContent("new");
    assertThat(target.resolve("was-file")).isDirectory();
    assertThat(target.resolve("was-directory")).hasContent("new");
    assertThat(Files.getLastModifiedTime(target.resolve("directory")).toMillis())
        .isEqualTo(2_000_000);
    assertThat(Files.getLastModifiedTime(target.resolve("was-directory")).toMillis())
        .isEqualTo(3_000_000);
  }

  @Test
  void stripesThatAFileDoesNotGetAreAWarning() throws IOException {
    extended("comment", "regionfs.stripe=none");
    file("plain");
    extended("comment", "regionfs.stripe=2x64K");
    file("striped");
    endAndLoad();
    assertThat(target.resolve("striped")).hasContent("new");
    assertThat(progress.warnings())
        .filteredOn(warning -> warning.reason().contains("not striped"))
        .map(warning -> warning.file() + " " + warning.files())
        .containsExactly("striped 1");
  }

  @Test
  void aDeepTreeNeedsFewDescriptors() throws IOException {
    for (int depth = 100; depth >= 0; depth--) {
      extended("path", "d/".repeat(depth) + "f");
      file("f");
    }
    endAndLoad();
    assertThat(reasons()).isEmpty();
    for (int depth = 100; depth >= 0; depth--) {
      assertThat(target.resolve("d/".repeat(depth) + "f")).hasContent("new");
    }
    int root = AtSyscalls.openDirectory(target.toString());
    try (Parents parents = new Parents(root)) {
      assertThat(parents.of(ArchivePaths.of("d/".repeat(100) + "f"), false)).isNotNull();
      assertThat(descriptorsIn(target.toRealPath())).isBetween(2, 20);
    } finally {
      LibC.INSTANCE.close(root);
    }
  }

  private static int descriptorsIn(Path directory) throws IOException {
    Path descriptors = Path.of("/proc/self/fd");
    int count = 0;
    for (String name : names(descriptors)) {
      try {
        count += Files.readSymbolicLink(descriptors.resolve(name)).startsWith(directory) ? 1 : 0;
      } catch (NoSuchFileException e) {
        // closed since it was listed
      }
    }
    return count;
  }

  @Test
  void aNulByteEndsNoName() throws IOException {
    Files.writeString(top.resolve("secret"), "x");
    extended("path", "..\0/outside");
    file("a");
    extended("linkpath", "..\0/secret");
    header('1', "hard", 0);
    extended("linkpath", "a\0b");
    header('2', "soft", 0);
    extended("SCHILY.xattr.user.a\0b", "value");
    file("b");
    endAndLoad();
    assertThat(reasons()).hasSize(4).allMatch(reason -> reason.contains("NUL byte"));
    assertThat(names(top)).containsExactly("archive", "secret", "target");
    assertThat(names(target)).containsExactly("b");
  }

  @ParameterizedTest
  @CsvSource({"1", "2", "5", "6"})
  void theSizeOfAMemberWithoutBytesHidesNoOther(char type) throws IOException {
    file("a");
    extended("linkpath", "a");
    header(type, "b", 1024);
    file("c");
    endAndLoad();
    assertThat(reasons()).isEmpty();
    assertThat(names(target)).containsExactly("a", "b", "c");
  }

  @Test
  void membersThatAreLeftOutAreNamed() throws IOException {
    file("slash/");
    member('Z', "unknown", new byte[1]);
    extended("linkpath", "itself");
    header('1', "itself", 0);
    endAndLoad();
    assertThat(progress.problems())
        .map(Progress.Problem::file)
        .containsExactly("slash/", "unknown", "itself");
  }

  @ParameterizedTest
  @CsvSource({"1, lone block", "2, more files follow", "40, more files follow"})
  void zerosHideNoMember(int blocks, String message) {
    file("a");
    zeros(blocks);
    file("b");
    assertThatThrownBy(this::endAndLoad)
        .isInstanceOf(ArchiveException.class)
        .hasMessageContaining(message);
    assertThat(target.resolve("a")).hasContent("new");
  }

  @Test
  void aDeviceMayHaveAnythingAfterTheArchive() throws IOException {
    file("a");
    zeros(2);
    file("stale");
    load(archive.toByteArray(), ArchiveSource.DEVICE);
    assertThat(names(target)).containsExactly("a");
  }

  @Test
  void anExtendedHeaderNeedsItsFile() {
    extended("path", "a");
    assertThatThrownBy(this::endAndLoad).hasMessageContaining("not followed by its file");
  }

  @ParameterizedTest
  @CsvSource({
    "mtime, 999999999999999999",
    "atime, -999999999999999999",
    "mtime, yesterday",
    "uid, 4294967296",
    "gid, -1",
    "uid, root"
  })
  void aValueThatCannotBeSetIsNamed(String key, String value) throws IOException {
    extended(key, value);
    file("a");
    endAndLoad();
    assertThat(reasons()).singleElement().asString().contains(key, value);
    assertThat(target.resolve("a")).hasContent("new");
    int mode = (int) Files.getAttribute(target.resolve("a"), "unix:mode") & 07777;
    assertThat(mode).isEqualTo(key.endsWith("id") ? 0755 : 04755);
  }

  @ParameterizedTest
  @CsvSource({
    "size, many",
    "size, 9223372036854775807",
    "GNU.sparse.major, 2",
    "GNU.sparse.map, 0"
  })
  void aLengthThatCannotBeEndsTheLoad(String key, String value) {
    extended(key, value);
    file("/refused");
    assertThatThrownBy(this::endAndLoad).isInstanceOf(ArchiveException.class);
  }

  @Test
  void whatIsOddAndLosesNothingIsAWarning() throws IOException {
    for (String name : List.of("a", "b")) {
      extended("OTHER.key", "value");
      file(name);
    }
    extended("mtime", "-5");
    file("old");
    extended("mtime", "9000000000");
    file("young");
    zeros(1);
    load();
    assertThat(reasons()).isEmpty();
    assertThat(progress.warnings())
        .map(warning -> warning.file() + " " + warning.files())
        .containsExactly("a 2", "old 1", "young 1", ". 1");
  }

  @Test
  void aFileStaysUntilItsReplacementIsComplete() throws IOException {
    for (String name : List.of("unknown", "soft", "cut")) {
      Files.writeString(target.resolve(name), "old");
    }
    header('Z', "unknown", 0);
    header('2', "soft", 0); // a symlink to nothing cannot be made
    header('0', "cut", 5000);
    zeros(1);
    assertThatThrownBy(this::load).hasMessageContaining("ends early");
    assertThat(names(target))
        .containsExactly("cut", "soft", "unknown")
        .allSatisfy(name -> assertThat(target.resolve(name)).hasContent("old"));
  }

  @Test
  void damagedExtendedHeadersAreErrorsInWords() throws IOException {
    PaxRecords pax = new PaxRecords();
    pax.put("mtime", "1234567890123456.5");
    pax.put("GNU.sparse.map", "0,1,5,2");
    pax.put("GNU.sparse.size", "7");
    pax.put("SCHILY.acl.access", "user::rw-,user:7:r--,group::r--,mask::r--,other::r--");
    Random random = new Random(32);
    int refused = 0;
    for (int round = 0; round < 200; round++) {
      byte[] records =
          round == 0 ? "9 a=bcde\n2147483647 a=b\n".getBytes(ISO_8859_1) : pax.encode();
      if (round > 0) {
        records[random.nextInt(records.length)] = damage(random);
      }
      archive.reset();
      member('x', "extended", records);
      file("a");
      try {
        endAndLoad();
      } catch (ArchiveException e) {
        refused++;
      }
    }
    assertThat(refused).isBetween(1, 199);
    assertThat(names(target)).containsExactly("a");
  }

  private static byte damage(Random random) {
    return (byte) "09-,=\n\0 ".charAt(random.nextInt(8));
  }

  /** The paths are far longer than PATH_MAX, so JUnit could not remove them. */
  @Test
  @Timeout(120)
  void aTreeOfAnyDepthComesBack() throws Exception {
    Path tree = Files.createDirectory(top.resolve("tree"));
    String name = "d".repeat(200);
    try {
      int deepest = descend(tree, name, true);
      AtSyscalls.makeSymlink("bottom", deepest, "link");
      LibC.INSTANCE.close(deepest);
      Path saved = top.resolve("saved");
      try (TreeSaver saver = new TreeSaver(tree.toString(), progress);
          FileChannel out =
              FileChannel.open(saved, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
        saver.save(out, saved.toString());
      }
      load(Files.readAllBytes(saved), ArchiveSource.FILE);
      assertThat(reasons()).isEmpty();
      deepest = descend(target, name, false);
      assertThat(AtSyscalls.readLink(deepest, "link")).isEqualTo("bottom");
      LibC.INSTANCE.close(deepest);
    } finally {
      new ProcessBuilder("rm", "-rf", tree.toString(), target.toString()).start().waitFor();
    }
  }

  private static int descend(Path root, String name, boolean make) throws IOException {
    int directory = AtSyscalls.openDirectory(root.toString());
    for (int level = 0; level < 100; level++) {
      if (make) {
        AtSyscalls.makeDirectory(directory, name, 0755);
      }
      int below = AtSyscalls.open(directory, name, LibC.O_DIRECTORY, 0);
      LibC.INSTANCE.close(directory);
      directory = below;
    }
    return directory;
  }

  @Test
  @Timeout(120)
  void aSaveEndsIfTheThreadThatFindsNamesFails() throws IOException {
    Path saved = top.resolve("saved");
    TreeSaver saver = new TreeSaver(target.toString(), progress);
    saver.close(); // its readers refuse work
    try (FileChannel out =
        FileChannel.open(saved, StandardOpenOption.CREATE, StandardOpenOption.WRITE)) {
      assertThatThrownBy(() -> saver.save(out, null))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("could not be listed");
    }
  }
}
