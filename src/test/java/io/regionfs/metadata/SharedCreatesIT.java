package io.regionfs.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;

/** Two hosts make files in one directory. The programs are in {@code shared_creates.py}. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("full")
class SharedCreatesIT extends SharedCluster {
  private static final Path PROGRAM = Shell.TOP.resolve("src/test/resources/shared_creates.py");
  private static final int FILES = 2 * 200;

  /** No host gets a directory for itself, however slowly the other one works. */
  SharedCreatesIT() {
    super(2, 1, "-o", "dirsync");
  }

  private Path directory(String name) throws Exception {
    Path made = Files.createDirectory(cluster.mnt(1).resolve(name));
    return Files.setPosixFilePermissions(made, PosixFilePermissions.fromString("rwxrwxrwx"));
  }

  private String run(String program, Object argument) throws Exception {
    return cluster
        .shell
        .run(
            "python3",
            PROGRAM,
            program,
            cluster.mnt(1).resolve(program),
            cluster.mnt(2).resolve(program),
            argument)
        .succeeded()
        .out();
  }

  /** First, because the other tests leave files that are closed a second later. */
  @Test
  @Order(1)
  void aSmallFileWaitsForOneCommit() throws Exception {
    Path directory = directory("many");
    long queries = cluster.counter(1, "metadata", "queries");
    long commands = cluster.counter(1, "metadata", "commands");
    long start = System.nanoTime();

    var _ = run("many", FILES / 2);

    long millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start);
    queries = cluster.counter(1, "metadata", "queries") - queries;
    commands = cluster.counter(1, "metadata", "commands") - commands;
    System.out.printf("%d files: %d queries, %d commands%n", FILES, queries, commands);
    assertThat(queries)
        .as("queries, with those of the status")
        .isLessThan(3 * FILES + millis / 250);
    // A close that finds no create within 200 ms is a command of its own.
    long closes = FILES / 32 + 2 * (millis / 200 + 2);
    assertThat(commands).as("commands").isBetween((long) FILES, FILES + closes);
    try (Stream<Path> files = Files.list(directory)) {
      assertThat(files.map(file -> file.toFile().length())).hasSize(FILES).containsOnly(1000L);
    }
  }

  /** The kernel asks for the parent's attributes and looks the name up before it sends MKDIR. */
  @Test
  @Order(2)
  void aDirectoryWaitsForTwoQueriesAndOneCommit() throws Exception {
    directory("turns");
    long queries = cluster.counter(1, "metadata", "queries");
    long commands = cluster.counter(1, "metadata", "commands");
    Thread.sleep(500); // after a recall, the root gets no leases for a while
    long start = System.nanoTime();

    for (int i = 0; i < FILES; i++) {
      Files.createDirectory(cluster.mnt(1 + i % 2).resolve("turns/" + i));
    }

    long others = FILES / 2 + TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start) / 250;
    queries = cluster.counter(1, "metadata", "queries") - queries;
    commands = cluster.counter(1, "metadata", "commands") - commands;
    System.out.printf("%d directories: %d queries, %d commands%n", FILES, queries, commands);
    assertThat(queries).as("queries").isLessThan(2 * FILES + others);
    assertThat(commands).as("commands").isBetween((long) FILES, FILES + others);
  }

  @Test
  void aNameThatExistsIsFound() throws Exception {
    directory("existing");
    assertThat(run("existing", 0)).isEqualTo("ok\n");
  }

  @Test
  void aRightThatWasTakenAwayIsGoneAndFilesThatExistStillOpen() throws Exception {
    directory("rights");
    assertThat(run("rights", 0)).isEqualTo("ok\n");
  }

  @Test
  void statShowsWhatTheOtherHostHasChanged() throws Exception {
    directory("times");
    assertThat(run("times", 0)).isEqualTo("ok\n");
  }

  @Test
  void hostsThatFightForNamesGetNoOtherErrorsThanOnADisk() throws Exception {
    directory("fight");
    assertThat(run("fight", 30)).isEqualTo("ok\n");
    directory("churn");
    assertThat(run("churn", 150)).isEqualTo("ok\n");
  }
}
