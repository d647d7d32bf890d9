package io.regionfs.jobs.agent;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.staging.StagingMessages;
import io.regionfs.testing.Rounds;
import io.regionfs.testing.Seeds;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Files that the job, or another one, removes between a stage-in and a stage-out. */
class StagedRemovalsTest {
  private final Path top;
  private final Path source;
  private final Path mount;
  private final LocalStaging staging;
  private int writes;

  StagedRemovalsTest(@TempDir Path top) throws IOException {
    this.top = top;
    source = Files.createDirectory(top.resolve("source"));
    mount = Files.createDirectory(top.resolve("mount"));
    staging = new LocalStaging(mount);
  }

  /** Each write has a later time. */
  private void write(Path directory, String name, String text) throws IOException {
    Path file = directory.resolve(name);
    Files.createDirectories(file.resolveSibling(""));
    Files.setLastModifiedTime(Files.writeString(file, text), FileTime.fromMillis(++writes * 1000L));
  }

  private void stageIn(String... names) throws Exception {
    for (String name : names) {
      write(source, name, "staged");
    }
    assertThat(staging.in(source, staging.list(source))).isEmpty();
  }

  private static Map<String, String> contents(Path directory) throws IOException {
    Map<String, String> all = new TreeMap<>();
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path path : paths.skip(1).toList()) {
        all.put(
            "" + directory.relativize(path),
            Files.isDirectory(path) ? "/" : Files.readString(path));
      }
    }
    return all;
  }

  @Test
  void seededJobsLeaveWhatTheyWouldInAPlainDirectory() throws Exception {
    long seed = Seeds.choose();
    Random random = new Random(seed);
    List<String> names = List.of("db", "db-wal", "db-shm", "d/db", "d/db-journal", "d/e/f", "g");
    for (int round = 0; round < Rounds.of(15, 300); round++) {
      Path cluster = Files.createDirectory(top.resolve("" + round));
      LocalStaging job = new LocalStaging(cluster);
      job.in(source, job.list(source));
      for (String name : names) {
        switch (random.nextInt(3)) {
          case 0 -> write(cluster, name, "round " + round);
          case 1 -> Files.deleteIfExists(cluster.resolve(name));
          default -> cluster.resolve("d/e").toFile().delete();
        }
      }
      assertThat(job.out(cluster, source)).isEmpty();
      assertThat(job.applyRemovals(source, true).kept()).isEmpty();
      assertThat(contents(source))
          .as("seed %d, round %d", seed, round)
          .isEqualTo(contents(cluster));
    }
  }

  @Test
  void removedFilesAreNamedAndDeletedOnlyOnRequestAndIfUnchangedOutside() throws Exception {
    stageIn("old/a", "old/edited");
    for (String name : List.of("old/a", "old/edited", "old")) {
      Files.delete(mount.resolve(name));
    }
    write(source, "old/edited", "outside");
    assertThat(staging.applyRemovals(source, false).kept()).containsOnly("./old/a", "./old/edited");
    assertThat(source.resolve("old/a")).exists();

    assertThat(staging.applyRemovals(source, true).deleted()).containsExactly("./old/a");
    assertThat(contents(source)).containsOnlyKeys("old", "old/edited");
  }

  @Test
  void aJournalThatTheJobHasRemovedGoesWithItsDatabase() throws Exception {
    stageIn("db", "db-wal", "notes");
    write(mount, "db", "new");
    Files.delete(mount.resolve("db-wal"));
    Files.delete(mount.resolve("notes"));
    assertThat(staging.out(mount, source)).isEmpty();
    assertThat(contents(source)).isEqualTo(Map.of("db", "new", "notes", "staged"));
  }

  @Test
  void aJournalThatTheJobHasNeverSeenStaysWithItsOwnDatabase() throws Exception {
    write(source, "db", "old");
    write(source, "db-journal", "old journal");
    write(mount, "db", "new");
    assertThat(staging.out(mount, source)).hasSize(2);
    assertThat(contents(source))
        .isEqualTo(Map.of("db", "new", "db.~1~", "old", "db.~1~-journal", "old journal"));
  }

  @Test
  void aNewJournalBringsItsDatabaseIfThatWasReplacedOutside() throws Exception {
    stageIn("db");
    write(mount, "db-wal", "new");
    write(source, "db", "outside");
    staging.out(mount, source);
    assertThat(contents(source))
        .isEqualTo(Map.of("db", "staged", "db-wal", "new", "db.~1~", "outside"));
  }

  @Test
  void aDatabaseThatCannotBeWrittenTakesNoJournalAway() throws Exception {
    write(source, "db/in-the-way", "old");
    write(source, "db-wal", "old");
    write(mount, "db", "new");
    write(mount, "db-wal", "new");
    Map<String, String> before = contents(source);
    assertThatThrownBy(() -> staging.out(mount, source)).hasMessageContaining("cannot write");
    assertThat(contents(source)).isEqualTo(before);
  }

  @Test
  void namesThatVanishAfterTheListingAreSkippedAndReported() throws Exception {
    for (String name : List.of("stays", "goes", "tmp/deep/goes")) {
      write(source, name, "staged");
    }
    Files.createLink(source.resolve("link"), source.resolve("goes"));
    StagingMessages.Tree listed = staging.list(source);
    Files.delete(source.resolve("goes"));
    Files.move(source.resolve("tmp"), top.resolve("tmp"));
    assertThat(staging.in(source, listed))
        .containsOnly("./goes", "./tmp", "./tmp/deep", "./tmp/deep/goes");
    assertThat(contents(mount)).isEqualTo(contents(source));
    assertThat(staging.applyRemovals(source, false).kept()).isEmpty();
  }

  @Test
  void aDirectoryIsRecognisedAndStagedInWhileAnotherJobChangesIt() throws Exception {
    write(source, "stays", "staged");
    AtomicBoolean done = new AtomicBoolean();
    FutureTask<Object> other =
        new FutureTask<>(() -> {
          for (int i = 0; !done.get(); i++) {
            Files.createFile(Files.createDirectory(source.resolve("d" + i)).resolve("f"));
            if (Files.deleteIfExists(source.resolve("d" + (i - 20) + "/f"))) {
              Files.delete(source.resolve("d" + (i - 20)));
            }
          }
          return done;
        });
    DaemonThreads.start(other, "other job");
    try {
      for (int round = 0; round < Rounds.of(10, 200); round++) {
        Fingerprint before = Fingerprint.of(source);
        Fingerprint ofHost = Fingerprint.of(source);
        Fingerprint unrelated = Fingerprint.of(top);
        Fingerprint after = Fingerprint.of(source);
        assertThat(ofHost.isBetween(before, after)).isTrue();
        assertThat(unrelated.isBetween(before, after)).isFalse();

        Path cluster = Files.createDirectory(top.resolve("" + round));
        StagingMessages.Tree listed = staging.list(source);
        assertThat(listed.failures()).isEmpty();
        new LocalStaging(cluster).in(source, listed);
        assertThat(cluster.resolve("stays")).hasContent("staged");
      }
    } finally {
      done.set(true);
      other.get();
    }
  }
}
