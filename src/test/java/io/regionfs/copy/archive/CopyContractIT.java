package io.regionfs.copy.archive;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.processes.Processes;
import io.regionfs.copy.persist.DirectoryTarget;
import io.regionfs.copy.persist.PersistTarget;
import io.regionfs.copy.persist.Persister;
import io.regionfs.copy.persist.QuietRule;
import io.regionfs.copy.persist.Restore;
import io.regionfs.jobs.agent.LocalStaging;
import io.regionfs.testing.Polling;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalLong;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Each source and sink that the commands combine gives what a plain directory has, and a copy that
 * fails damages nothing. The trees lie on filesystems of their own, which can fill up.
 */
class CopyContractIT {
  private final long seed = Seeds.choose();
  private final Random random = new Random(seed);
  private final List<Path> mounts = new ArrayList<>();
  private final Path source;
  private final Path disk;
  private final Path copy;

  /** A way from one directory to another. A store lies beside the copy. */
  enum Route {
    STAGE_IN,
    STAGE_OUT,
    ARCHIVE,
    GENERATION;

    void copy(Path from, Path to) throws Exception {
      Path store = to.resolveSibling("store");
      Progress progress = new Progress();
      switch (this) {
        case STAGE_IN -> new LocalStaging(to).in(from);
        case STAGE_OUT ->
            assertThat(new LocalStaging(from).out(from, to))
                .noneMatch(text -> text.contains("kept as"));
        case ARCHIVE -> saveAndLoad(from, store, to, progress);
        case GENERATION -> persistAndLoad(from, store, to, progress);
      }
      assertThat(progress.problems()).isEmpty();
    }

    /** For a process that is to be killed. */
    static void main(String[] arguments) throws Exception {
      valueOf(arguments[0]).copy(Path.of(arguments[1]), Path.of(arguments[2]));
    }
  }

  private static void saveAndLoad(Path from, Path archive, Path to, Progress progress)
      throws IOException {
    Files.write(archive, new byte[0]);
    try (TreeSaver saver = new TreeSaver("" + from, progress);
        FileChannel out = FileChannel.open(archive, StandardOpenOption.WRITE)) {
      saver.save(out, "" + archive);
    }
    try (TreeLoader loader = new TreeLoader("" + to, true, progress);
        FileChannel in = FileChannel.open(archive)) {
      loader.load(in, ArchiveSource.FILE);
    }
  }

  private static void persistAndLoad(Path from, Path store, Path to, Progress progress)
      throws IOException {
    var never = new QuietRule(Duration.ofDays(1), Exclusions.NONE);
    var options = new Persister.Options(2, Exclusions.NONE, false, false, never);
    try (PersistTarget target = new DirectoryTarget(store)) {
      try (Persister persister = new Persister(from, target, options)) {
        var _ = persister.persist(progress);
      }
      Restore.of(target, OptionalLong.empty()).orElseThrow().load(to, true, progress);
    }
  }

  CopyContractIT(@TempDir Path top) {
    source = top.resolve("source");
    disk = top.resolve("disk");
    copy = disk.resolve("copy");
  }

  @BeforeEach
  void makeSource() throws Exception {
    assumeThat(Processes.ownUser()).as("root, to mount a tmpfs").isZero();
    mount("tmpfs", source);
    mount("tmpfs", disk);
    Files.createDirectory(copy);
    SeededTree.make(source, seed, 2);
  }

  @AfterEach
  void unmount() throws Exception {
    for (Path mount : mounts.reversed()) {
      run("umount", "" + mount); // it fails if a copy has left a descriptor open
    }
  }

  private void mount(String type, Path path) throws Exception {
    run("mount", "-t", type, "-o", "mode=755", "none", "" + Files.createDirectories(path));
    mounts.add(path);
  }

  private static void run(String... command) throws Exception {
    assertThat(new ProcessBuilder(command).start().waitFor()).as("%s", List.of(command)).isZero();
  }

  private static long usedBytes(Path mount) {
    return mount.toFile().getTotalSpace() - mount.toFile().getFreeSpace();
  }

  /** Without the top, on which a generation notes its lineage. */
  private static List<String> describe(Path directory) throws IOException {
    return SampleTree.describe(directory).stream().filter(line -> line.startsWith("./")).toList();
  }

  /** The names and bytes of the regular files, without unfinished ones. */
  private static List<String> contents(Path directory) throws IOException {
    return describe(directory).stream()
        .filter(line -> line.contains(" sum ") && !line.contains("/.regionfs-"))
        .map(line -> line.replaceFirst("(?s) mode .* size ", " size "))
        .toList();
  }

  @ParameterizedTest
  @EnumSource
  void aCopyEqualsItsSource(Route route) throws Exception {
    route.copy(source, copy);

    assertThat(describe(copy)).containsExactlyElementsOf(describe(source));
  }

  /** A failed stage-in ends its cluster, so it has no earlier files to keep. */
  private List<String> makeEarlierVersion(Route route) throws IOException {
    if (route != Route.STAGE_IN) {
      SeededTree.make(copy, seed, 1);
    }
    return contents(copy);
  }

  private void assertRecovers(Route route, List<String> earlier) throws Exception {
    if (!earlier.isEmpty()) {
      assertThat(contents(copy))
          .hasSameSizeAs(earlier)
          .isSubsetOf(Stream.concat(earlier.stream(), contents(source).stream()).toList());
    }
    route.copy(source, copy);
    assertThat(contents(copy)).containsExactlyElementsOf(contents(source));
  }

  @ParameterizedTest
  @EnumSource
  void aFullTargetFailsTheCopyAndKeepsTheEarlierFiles(Route route) throws Exception {
    List<String> earlier = makeEarlierVersion(route);
    Path filler = disk.resolve("filler");
    run("mount", "-o", "remount,size=" + (usedBytes(disk) + (64 << 20)), "" + disk);
    Files.write(filler, new byte[(64 << 20) - (1 + random.nextInt(50)) * 4096]);

    assertThatThrownBy(() -> route.copy(source, copy)).hasMessageContaining("No space left");

    assertThat(describe(copy)).noneMatch(line -> line.contains("/.regionfs-"));
    Files.delete(filler);
    assertRecovers(route, earlier);
  }

  @ParameterizedTest
  @EnumSource(names = {"ARCHIVE", "GENERATION"})
  void aLoadIntoAFullDirectoryKeepsTheEarlierFiles(Route route) throws Exception {
    mount("tmpfs", copy);
    List<String> earlier = makeEarlierVersion(route);
    run("mount", "-o", "remount,size=" + (usedBytes(copy) + 100_000), "" + copy);

    assertThatThrownBy(() -> route.copy(source, copy)).hasMessageContaining("No space left");

    run("mount", "-o", "remount,size=100M", "" + copy);
    assertRecovers(route, earlier);
  }

  /** The kill comes when the process has written a seeded number of bytes. */
  @ParameterizedTest
  @EnumSource
  void aKilledCopyKeepsEachFileWholeAndCanBeRepeated(Route route) throws Exception {
    List<String> earlier = makeEarlierVersion(route);
    boolean hasStore = route == Route.ARCHIVE || route == Route.GENERATION;
    long bytes = (1 << 20) + random.nextLong(usedBytes(source) * (hasStore ? 2 : 1) * 3 / 4);
    Process process =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-cp",
                System.getProperty("java.class.path"),
                Route.class.getName(),
                "" + route,
                "" + source,
                "" + copy)
            .redirectErrorStream(true)
            .redirectOutput(disk.resolve("log").toFile())
            .start();
    try {
      Polling.await(() -> writtenBy(process) > 1 << 20);
      while (writtenBy(process) < bytes) {
        Thread.onSpinWait(); // a pause would miss the moment
      }
    } finally {
      process.destroyForcibly();
    }

    assertThat(process.waitFor()).as(Files.readString(disk.resolve("log"))).isIn(0, 137);
    assertRecovers(route, earlier);
  }

  /** More than any number if it has ended. */
  private static long writtenBy(Process process) {
    try {
      String line = Files.readAllLines(Path.of("/proc/" + process.pid() + "/io")).get(1);
      return Long.parseLong(line.substring("wchar: ".length()));
    } catch (IOException e) {
      return Long.MAX_VALUE;
    }
  }

  @Test
  void aTargetThatRefusesLinksAndAttributesGetsAllBytesAndOpensNoFile() throws Exception {
    Path from = Files.createDirectories(disk.resolve("from/plain")).resolveSibling("");
    Path file = Files.writeString(from.resolve("file"), "bytes");
    Files.createLink(from.resolve("plain/link"), file);
    byte[] acl = AclText.parse("user::rw-,user:77:rw-,group::---,mask::rw-,other::r--");
    AtSyscalls.setXattr(AtSyscalls.AT_FDCWD, "" + file, "system.posix_acl_access", acl);
    int directory = AtSyscalls.openDirectory("" + from);
    if (!AtSyscalls.lacksXattr(directory, "user.note")) {
      AtSyscalls.setXattr(directory, "file", "user.note", new byte[1]);
    }
    LibC.INSTANCE.close(directory);
    mount("ramfs", copy.resolve("plain"));

    Route.STAGE_OUT.copy(from, copy);

    assertThat(copy.resolve("plain/link")).hasContent("bytes");
    assertThat(AtSyscalls.stat(copy + "/plain/link").mode() & 0777).isEqualTo(0604);
    assertThat(AtSyscalls.stat(copy + "/file").mode() & 0777).isEqualTo(0664);
  }

  /** As NFS 3, ramfs answers that a file has no hole. */
  @Test
  void holesStayThatTheSourceDoesNotTellOf() throws Exception {
    Path from = disk.resolve("from");
    mount("ramfs", from);
    byte[] data = new byte[5000];
    Arrays.fill(data, (byte) 1);
    try (RandomAccessFile file = new RandomAccessFile(from + "/sparse", "rw")) {
      file.seek(random.nextInt(9 << 20));
      file.write(data);
      file.setLength(10 << 20);
    }

    Route.STAGE_IN.copy(from, copy);

    assertThat(Files.mismatch(copy.resolve("sparse"), from.resolve("sparse"))).isNegative();
    assertThat(AtSyscalls.stat(copy + "/sparse").allocatedBytes()).isLessThan(5 << 20);
  }
}
