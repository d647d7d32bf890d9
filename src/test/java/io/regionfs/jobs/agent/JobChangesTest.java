package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.copy.staging.JobChanges;
import io.regionfs.copy.staging.StagedInput;
import io.regionfs.copy.staging.StagingMessages;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributeView;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The agent's steps of a stage-out, with a local directory for the cluster. */
class JobChangesTest {
  private static final FileTime OLD = FileTime.from(Instant.parse("2020-01-01T00:00:00.5Z"));

  private final TreeCopy copier = new TreeCopy(bytes -> {});
  private final JobChanges changes = new JobChanges(new AtomicLong());
  private Path source = Path.of("");
  private Path cluster = Path.of("");
  private Path elsewhere = Path.of("");
  private StagedInput input = StagedInput.NONE;

  @BeforeEach
  void stageIn(@TempDir Path top) throws Exception {
    source = Files.createDirectory(top.resolve("source"));
    cluster = Files.createDirectory(top.resolve("cluster"));
    elsewhere = Files.createDirectory(top.resolve("elsewhere"));
    for (String name : List.of("a", "b")) {
      Files.setLastModifiedTime(Files.writeString(source.resolve(name), "input"), OLD);
    }
    try (RandomAccessFile sparse = new RandomAccessFile(source.resolve("sparse").toFile(), "rw")) {
      sparse.setLength(8 << 20);
    }
    copier.copy(
        new StagingMessages.Copy(
            "" + source, "" + cluster, files(source), false, false, StagingMessages.Input.NONE));
    input = changes.record(new StagingMessages.Share("" + cluster, files(cluster)));
  }

  private List<StagingMessages.Item> files(Path directory) throws Exception {
    return copier.list(StagingMessages.Source.outside("" + directory)).files();
  }

  private StagingMessages.Copy request(List<StagingMessages.Item> items, Path target) {
    StagingMessages.Input known =
        new StagingMessages.Input(
            input.versions(), target.equals(source), Map.of(), List.of(), "" + cluster);
    return new StagingMessages.Copy("" + cluster, "" + target, items, true, false, known);
  }

  private List<String> stageOut(Path target) throws Exception {
    return copier
        .copy(request(changes.select(request(files(cluster), target)).items(), target))
        .remarks();
  }

  @Test
  void whatTheJobHasNotChangedStaysAsItIsInTheSource() throws Exception {
    Files.writeString(source.resolve("a"), "edited");
    Files.delete(source.resolve("b"));
    Files.writeString(cluster.resolve("result"), "42");

    assertThat(stageOut(source)).isEmpty();

    assertThat(source.toFile().list()).containsExactlyInAnyOrder("a", "sparse", "result");
    assertThat(source.resolve("a")).hasContent("edited");
  }

  @Test
  void changesThatLeaveSizeAndTimeAloneAreStagedOut() throws Exception {
    FileTime time = Files.getLastModifiedTime(cluster.resolve("sparse"));
    try (RandomAccessFile sparse = new RandomAccessFile(cluster.resolve("sparse").toFile(), "rw")) {
      sparse.seek(5 << 20);
      sparse.write(1);
    }
    Files.setLastModifiedTime(cluster.resolve("sparse"), time);
    Files.setPosixFilePermissions(
        cluster.resolve("a"), PosixFilePermissions.fromString("r--------"));
    Files.createLink(cluster.resolve("link"), cluster.resolve("b"));

    assertThat(stageOut(source)).isEmpty();

    assertThat(source.resolve("sparse")).hasSameBinaryContentAs(cluster.resolve("sparse"));
    assertThat(Files.getPosixFilePermissions(source.resolve("a"))).hasSize(1);
    assertThat(Files.isSameFile(source.resolve("link"), source.resolve("b"))).isTrue();
  }

  @Test
  void zerosInPlaceOfAHoleAreNoChange() throws Exception {
    FileTime time = Files.getLastModifiedTime(cluster.resolve("sparse"));
    Files.setLastModifiedTime(Files.write(cluster.resolve("sparse"), new byte[8 << 20]), time);

    assertThat(changes.select(request(files(cluster), source)).items()).isEmpty();
  }

  @Test
  void aFileThatBothHaveChangedIsKeptInBothVersions() throws Exception {
    Files.writeString(source.resolve("a"), "of the user");
    Files.setLastModifiedTime(source.resolve("a"), FileTime.fromMillis(OLD.toMillis() + 1000));
    Files.writeString(cluster.resolve("a"), "of the job");

    assertThat(stageOut(source)).singleElement().asString().contains("a.~1~");

    assertThat(source.resolve("a")).hasContent("of the job");
    assertThat(source.resolve("a.~1~")).hasContent("of the user");
    assertThat(stageOut(source)).as("a second stage-out").isEmpty();
  }

  @Test
  void aLinkThatWasMadeOutsideIsKeptLikeAFile() throws Exception {
    Files.createSymbolicLink(source.resolve("best"), Path.of("a"));
    Files.createSymbolicLink(cluster.resolve("best"), Path.of("b"));
    Files.getFileAttributeView(
            cluster.resolve("best"), BasicFileAttributeView.class, LinkOption.NOFOLLOW_LINKS)
        .setTimes(OLD, null, null);

    assertThat(stageOut(source)).singleElement().asString().contains("best.~1~");

    assertThat(Files.readSymbolicLink(source.resolve("best"))).hasToString("b");
    assertThat(Files.readSymbolicLink(source.resolve("best.~1~"))).hasToString("a");
  }

  @Test
  @Timeout(60)
  void aFifoThatReplacesAnEditedFileIsNotOpened() throws Exception {
    Files.writeString(source.resolve("pipe"), "of the user");
    Files.setLastModifiedTime(source.resolve("pipe"), OLD);
    assertThat(new ProcessBuilder("mkfifo", "" + cluster.resolve("pipe")).start().waitFor())
        .isZero();

    assertThat(stageOut(source)).singleElement().asString().contains("pipe.~1~");

    assertThat(source.resolve("pipe.~1~")).hasContent("of the user");
  }

  @Test
  void anotherDirectoryGetsTheInputTooUnlessItsFileIsNewer() throws Exception {
    Files.writeString(elsewhere.resolve("a"), "newer");

    assertThat(changes.select(request(files(cluster), elsewhere)).newer()).containsExactly("./a");
    assertThat(stageOut(elsewhere)).isEmpty();

    assertThat(elsewhere.resolve("a")).hasContent("newer");
    assertThat(elsewhere.resolve("b")).hasContent("input");
  }

  @Test
  void nothingIsWrittenThroughALinkInTheTarget() throws Exception {
    Path earlier = Files.createDirectories(elsewhere.resolve("run1/deep")).resolve("model");
    Files.writeString(earlier, "first");
    Files.createSymbolicLink(elsewhere.resolve("latest"), Path.of("run1"));
    Files.writeString(
        Files.createDirectories(cluster.resolve("latest/deep")).resolve("model"), "second");

    assertThatThrownBy(() -> stageOut(elsewhere)).hasMessageContaining("is no directory");
    StagingMessages.Prepared prepared =
        LocalStaging.prepare(elsewhere, List.of("./latest", "./latest/deep"));
    assertThat(stageOut(elsewhere)).isEmpty();

    assertThat(prepared.remarks()).singleElement().asString().contains("latest.~1~");
    assertThat(earlier).hasContent("first");
    assertThat(elsewhere.resolve("latest/deep/model")).hasContent("second");
  }
}
