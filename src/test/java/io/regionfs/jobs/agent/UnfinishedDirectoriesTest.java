package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.copy.staging.DirectoryStamp;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.copy.staging.TargetTree;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each test begins after an interrupted stage-out. Only those that count as made get opened. */
class UnfinishedDirectoriesTest {
  private static final List<String> NAMES = List.of("./a", "./a/deep", "./empty");

  @TempDir private Path top;
  private Path source;
  private Path target;
  private WorkDirectory work;

  @BeforeEach
  void interruptAStageOut() throws IOException {
    source = top.resolve("source");
    target = Files.createDirectory(top.resolve("target"));
    work = new WorkDirectory(top.resolve("work"));
    try (TargetTree tree = new TargetTree("" + top)) {
      assumeTrue(DirectoryStamp.of(tree, "./target").isPresent(), "there are no file handles");
    }
    work.make();
    for (String name : NAMES) {
      Files.createDirectories(source.resolve(name));
    }
    assertThat(prepare().made()).isEqualTo(NAMES);
    Path file = Files.writeString(source.resolve("a/file"), "job");
    Files.setLastModifiedTime(
        Files.copy(file, target.resolve("a/file")), Files.getLastModifiedTime(file));
    chmod(Files.createDirectory(target.resolve("a/.regionfs-up-1f")), "rwx------");
  }

  private StagingMessages.Prepared prepare() throws IOException {
    return UnfinishedDirectories.prepare(
        work, new StagingMessages.Prepare("" + source, "" + target, NAMES), () -> {});
  }

  private static void chmod(Path path, String mode) throws IOException {
    Files.setPosixFilePermissions(path, PosixFilePermissions.fromString(mode));
  }

  @Test
  void untouchedDirectoriesCountAsMadeInEachFurtherAttempt() throws IOException {
    assertThat(prepare().made()).isEqualTo(NAMES);
    assertThat(prepare().made()).isEqualTo(NAMES);
    assertThat(prepare().remarks()).isEmpty();
  }

  @Test
  void aDirectoryThatWasMadeAnewIsTheUsers() throws IOException {
    Files.delete(target.resolve("empty"));
    Files.createDirectory(
        target.resolve("empty"),
        PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    StagingMessages.Prepared again = prepare();
    assertThat(again.made()).containsExactly("./a", "./a/deep");
    assertThat(again.remarks()).singleElement().asString().contains(target + "/empty may have");
  }

  @Test
  void aDirectoryWithAnotherModeIsTheUsersAndItsParentStillHidesIt() throws IOException {
    chmod(target.resolve("a/deep"), "rwxr-xr-x");
    assertThat(prepare().made()).containsExactly("./empty");
  }

  @Test
  void aChmodToTheSameModeCounts() throws Exception {
    Path a = target.resolve("a");
    Polling.await(() -> {
      chmod(a, "rwx------");
      return !Files.getAttribute(a, "unix:ctime").equals(Files.getLastModifiedTime(a));
    });
    assertThat(prepare().made()).containsExactly("./a/deep", "./empty");
  }

  @Test
  void aDirectoryWithANewOrEditedFileStaysPrivate() throws IOException {
    Files.writeString(target.resolve("a/deep/notes"), "private");
    assertThat(prepare().made()).containsExactly("./a", "./empty");
    Files.writeString(target.resolve("a/file"), "private");
    assertThat(prepare().made()).containsExactly("./empty");
  }

  @Test
  void aRecordWithoutStampsOpensNothingAndStillLocks() throws IOException {
    Files.writeString(
        work.path().resolve("modes.json"),
        """
        {"target": "%s", "made": ["./a"], "unlocked": [["./empty", 16749]]}\
        """
            .formatted(target));
    StagingMessages.Prepared again = prepare();
    assertThat(again.made()).isEmpty();
    assertThat(again.unlocked()).containsExactly(new StagingMessages.Mode("./empty", 040555));
  }
}
