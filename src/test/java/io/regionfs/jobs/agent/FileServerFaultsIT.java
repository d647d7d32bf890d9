package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.regionfs.base.model.Errno;
import io.regionfs.copy.staging.Shares;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.jobs.agent.FaultyMount.Call;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/** Staging to and from a file server that fails or refuses some calls. */
class FileServerFaultsIT {
  private static final FileTime WRITTEN = FileTime.fromMillis(2_000_000);
  private static final int ALWAYS = Integer.MAX_VALUE;

  /** The kernel repeats some calls once by itself. */
  private static final int A_FEW_TIMES = 3;

  private final Path cluster;
  private final Path disk;
  private final Path mountPoint;
  private final FaultyMount server;

  FileServerFaultsIT(@TempDir Path top) throws Exception {
    assumeThat(Files.isWritable(Path.of("/dev/fuse"))).as("/dev/fuse may be opened").isTrue();
    cluster = Files.createDirectory(top.resolve("cluster"));
    disk = Files.createDirectory(top.resolve("disk"));
    mountPoint = Files.createDirectory(top.resolve("server")).toRealPath();
    server = new FaultyMount(disk, mountPoint);
  }

  @AfterEach
  void unmount() {
    server.close();
  }

  private static Path write(Path file, String text, long millis) throws IOException {
    return Files.setLastModifiedTime(Files.writeString(file, text), FileTime.fromMillis(millis));
  }

  private Path writeResult() throws IOException {
    return write(cluster.resolve("file"), "result", WRITTEN.toMillis());
  }

  private void stageOut() throws Exception {
    new LocalStaging(cluster).out(cluster, mountPoint);
  }

  @ParameterizedTest
  @EnumSource(
      mode = EnumSource.Mode.EXCLUDE,
      names = {"LIST", "OPEN", "READ", "CHOWN", "LIST_XATTRS"})
  void aStageOutOutlastsStaleHandles(Call call) throws Exception {
    Files.createLink(cluster.resolve("link"), writeResult());
    write(disk.resolve("file"), "earlier", 0);
    var left = server.fail(call, "/.+", Errno.ESTALE, A_FEW_TIMES);

    stageOut();

    assertThat(left).hasValue(0);
    assertThat(disk.toFile().list()).containsExactlyInAnyOrder("file", "link");
    assertThat(disk.resolve("file")).hasContent("result");
    assertThat(Files.isSameFile(disk.resolve("file"), disk.resolve("link"))).isTrue();
    assertThat(Files.getLastModifiedTime(disk.resolve("file"))).isEqualTo(WRITTEN);
  }

  @ParameterizedTest
  @EnumSource(names = {"OPEN", "READ", "LIST_XATTRS"})
  void aStageInOutlastsStaleHandles(Call call) throws Exception {
    write(disk.resolve("file"), "input", 0);
    var left = server.fail(call, "/file", Errno.ESTALE, A_FEW_TIMES);

    new LocalStaging(cluster).in(mountPoint);

    assertThat(left).hasValue(0);
    assertThat(cluster.resolve("file")).hasContent("input");
  }

  @ParameterizedTest
  @CsvSource({"CLOSE, EDQUOT", "WRITE, EIO", "WRITE, ESTALE", "RENAME, EIO"})
  void aFileThatFailsReplacesNothingAndTheOthersAreCopied(Call call, Errno errno) throws Exception {
    writeResult();
    write(cluster.resolve("other"), "other", 0);
    write(disk.resolve("file"), "earlier", 0);
    server.fail(call, ".*/file", errno, ALWAYS);

    assertThatThrownBy(this::stageOut)
        .hasMessageContaining("cannot write")
        .hasMessageEndingWith("not copied: " + cluster + "/file");

    assertThat(disk.toFile().list()).containsExactlyInAnyOrder("file", "other");
    assertThat(disk.resolve("file")).hasContent("earlier");
  }

  /** A large file has a second descriptor, which takes it out of the page cache. */
  @Test
  void anErrorThatOnlyTheFirstCloseGetsFailsALargeFile() throws Exception {
    Files.write(cluster.resolve("file"), new byte[32 << 20]);
    server.fail(Call.CLOSE, ".*/file", Errno.EDQUOT, 1);

    assertThatThrownBy(this::stageOut).hasMessageContaining("not copied");

    assertThat(disk).isEmptyDirectory();
  }

  @ParameterizedTest
  @CsvSource({"/file", "/file.~1~"})
  void aFailedLookupIsNotTakenForAFreeName(String path) throws Exception {
    writeResult();
    write(disk.resolve("file"), "newer", 3_000_000);
    write(disk.resolve("file.~1~"), "backup", 0);
    server.fail(Call.STAT, path, Errno.EIO, 1);

    assertThatThrownBy(this::stageOut).hasMessageContaining("Input/output error");

    assertThat(disk.resolve("file")).hasContent("newer");
    assertThat(disk.resolve("file.~1~")).hasContent("backup");
  }

  @Test
  void aDirectoryThatMayHideJournalsFailsTheStageOut() throws Exception {
    server.fail(Call.LIST, "/", Errno.EIO, ALWAYS);
    assertThat(LocalStaging.prepare(mountPoint, List.of()).failures())
        .singleElement()
        .asString()
        .contains("cannot list");
  }

  @Test
  void aFailedAttributeFailsTheStageOutButTheBytesStay() throws Exception {
    writeResult();
    server.fail(Call.CHMOD, ".*/file", Errno.EIO, ALWAYS);

    assertThatThrownBy(this::stageOut)
        .hasMessageEndingWith("cannot set its mode: Input/output error");

    assertThat(disk.resolve("file")).hasContent("result");
  }

  @Test
  void aServerWithoutOwnersModesTimesAndLinksGetsAllBytesAndKeepsANewerFile() throws Exception {
    Files.createLink(cluster.resolve("link"), writeResult());
    write(disk.resolve("file"), "newer", 3_000_000);
    for (Call call : List.of(Call.CHOWN, Call.CHMOD, Call.SET_TIMES, Call.LINK)) {
      server.fail(call, ".*", Errno.EPERM, ALWAYS);
    }

    stageOut();

    assertThat(disk.resolve("file")).hasContent("result");
    assertThat(disk.resolve("link")).hasContent("result");
    assertThat(disk.resolve("file.~1~")).hasContent("newer");
  }

  @Test
  void aSlowSourceIsListedInParallelAndNoFailureIsLost() throws Exception {
    for (int i = 0; i < 40; i++) {
      write(disk.resolve("" + i), "x".repeat(i), 0);
    }
    server.delay(Duration.ofMillis(2));
    TreeCopy copier = new TreeCopy(_ -> {});
    var source = StagingMessages.Source.outside("" + mountPoint);

    var files = copier.list(source).files();

    assertThat(server.mostCallsAtOnce()).isGreaterThan(1);
    assertThat(files)
        .hasSize(40)
        .allMatch(item -> item.names().equals(List.of("./" + item.bytes())));

    String last = files.getLast().names().getFirst().substring(1);
    server.fail(Call.STAT, last, Errno.EIO, ALWAYS);
    assertThat(copier.list(source).failures())
        .singleElement()
        .asString()
        .contains(last + ": Input/output error");
  }

  @Test
  void aSourceThatHidesItsAttributesIsStagedInWithAWarning() throws Exception {
    write(disk.resolve("file"), "input", 0);
    server.fail(Call.LIST_XATTRS, ".*", Errno.EPERM, ALWAYS);
    var items = Shares.together(List.of("./file"));
    var request =
        new StagingMessages.Copy(
            "" + mountPoint, "" + cluster, items, false, false, StagingMessages.Input.NONE);

    assertThat(new TreeCopy(_ -> {}).copy(request).warning())
        .contains("cannot read its attributes");
    assertThat(cluster.resolve("file")).hasContent("input");
  }
}
