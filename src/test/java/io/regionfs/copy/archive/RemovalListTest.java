package io.regionfs.copy.archive;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The hidden names of an archive, on their way through an ordinary directory. */
@SuppressWarnings("NullAway.Init") // set before each test
class RemovalListTest {
  private static final Instant TIME = Instant.ofEpochSecond(1000);

  @TempDir private Path copy;
  @TempDir private Path archives;

  private static ArchivedFile directory(String name, int mode, String hidden) {
    return new ArchivedFile(
        name,
        FileStat.DIRECTORY,
        mode,
        LibC.INSTANCE.getuid(),
        LibC.INSTANCE.getgid(),
        0,
        0,
        "",
        null,
        0,
        List.of(),
        TIME,
        TIME,
        hidden.isEmpty() ? Map.of() : Map.of(CacheCopyRules.HIDDEN, hidden.getBytes(ISO_8859_1)),
        null);
  }

  private Progress load(ArchivedFile... members) throws IOException {
    Path archive = Files.createTempFile(archives, "", ".tar");
    try (FileChannel out = FileChannel.open(archive, StandardOpenOption.WRITE)) {
      TarWriter writer = new TarWriter(out, true);
      for (ArchivedFile member : members) {
        writer.begin(member);
        writer.end();
      }
      writer.finish();
    }
    Progress progress = new Progress();
    try (TreeLoader loader = new TreeLoader(copy.toString(), true, progress);
        FileChannel in = FileChannel.open(archive)) {
      loader.load(in, ArchiveSource.FILE);
    }
    return progress;
  }

  /** The hidden names of all members of the copy's archive. */
  private Map<String, List<String>> saved() throws IOException {
    Path archive = Files.createTempFile(archives, "", ".tar");
    Progress progress = new Progress();
    try (TreeSaver saver = new TreeSaver(copy.toString(), progress);
        FileChannel out = FileChannel.open(archive, StandardOpenOption.WRITE)) {
      saver.save(out, archive.toString());
    }
    assertThat(progress.problems()).isEmpty();
    Map<String, List<String>> hidden = new HashMap<>();
    try (FileChannel in = FileChannel.open(archive)) {
      Members reader = new TarReader(in, ArchiveSource.FILE, progress);
      for (ArchivedFile file = reader.next(); file != null; file = reader.next()) {
        hidden.put(
            String.join("/", ArchivePaths.of(file.name())),
            List.copyOf(CacheCopyRules.hiddenBy(file.xattrs())));
      }
    }
    return hidden;
  }

  private int mode(String name) throws IOException {
    return AtSyscalls.stat(copy.resolve(name).toString()).mode() & 0777;
  }

  @Test
  void anyNumberOfAnyNamesComesBack() throws IOException {
    List<String> names = new ArrayList<>(List.of("\n", " ", "#", ".", "a\nb\r"));
    IntStream.range(10_000, 20_000).forEach(number -> names.add("sample-" + number));
    names.add("\u00ff");
    ArchivedFile deep = directory("a/b", 0555, String.join("/", names));

    assertThat(load(directory("", 0755, "top"), directory("a", 0755, ""), deep).problems())
        .isEmpty();

    assertThat(saved()).isEqualTo(Map.of("", List.of("top"), "a", List.of(), "a/b", names));
    assertThat(Files.getLastModifiedTime(copy.resolve("a/b")).toInstant()).isEqualTo(TIME);
    assertThat(mode("a/b")).isEqualTo(0555);
  }

  @Test
  void aSecondLoadAddsItsNames() throws IOException {
    for (String hidden : List.of("x/y", "x/y", "", "z/x")) {
      assertThat(load(directory("a", 0555, hidden)).problems()).isEmpty();
    }
    assertThat(saved()).isEqualTo(Map.of("", List.of(), "a", List.of("x", "y", "z")));
  }

  @Test
  void aListThatAnEditorHasSavedMeansTheSame() throws IOException {
    assertThat(load(directory("", 0755, "x/y")).problems()).isEmpty();
    Path list = copy.resolve(RemovalList.NAME);
    String clean = Files.readString(list);

    for (String text : List.of(clean, "\ufeff" + clean, clean.replace("\n", "\r\n"))) {
      for (String edited : List.of(text, text.strip())) {
        Files.writeString(list, edited);
        assertThat(saved()).as(edited).isEqualTo(Map.of("", List.of("x", "y")));
      }
    }
  }

  @Test
  void aProgramsFileOfThatNameStaysAndFailsTheLoad() throws IOException {
    Path file = Files.writeString(copy.resolve(RemovalList.NAME), "mine\n");

    assertThat(load(directory("", 0755, "x")).problems())
        .singleElement()
        .satisfies(problem ->
            assertThat(problem.reason()).contains("removed from the cache", "rename it"));

    assertThat(file).hasContent("mine\n");
    assertThat(saved()).isEqualTo(Map.of("", List.of(), RemovalList.NAME, List.of()));
  }

  @Test
  void theCopyShowsNobodyMoreThanTheCacheDid() throws IOException {
    Files.createDirectory(copy.resolve("own"));
    AtSyscalls.setMode(AtSyscalls.AT_FDCWD, copy.resolve("own").toString(), 0755);

    Progress progress =
        load(
            directory("open", 0755, "x"),
            directory("unlisted", 0711, "x"),
            directory("own", 0700, "."));

    assertThat(progress.problems()).isEmpty();
    assertThat(mode("open/" + RemovalList.NAME)).isEqualTo(0644);
    assertThat(mode("unlisted/" + RemovalList.NAME)).isEqualTo(0600);
    assertThat(mode("own")).isEqualTo(0700);
  }
}
