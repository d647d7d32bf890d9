package io.regionfs.copy.persist;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.cli.persist.Schedule;
import io.regionfs.copy.archive.Progress;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A pass beside files that never rest either has each earlier byte, or says what it lacks. */
class ChangingFilesTest extends PersistFixture {
  @Test
  void aBufferThatIsTheOnlyFileIsStoredTornAndWholeOnceItRests() throws IOException {
    MappedRows buffer = new MappedRows(tree.resolve("buffer"));
    persist();
    long counted = buffer.add();
    try (Persister persister =
        new Persister(
            tree,
            new SteppedTarget(
                target,
                moment -> {
                  if (Generation.numbers(target).last() == 1 && moment.startsWith("before write")) {
                    buffer.add();
                  }
                }),
            keeping(1))) {
      Progress sent = new Progress();
      assertThat(persister.persist(sent).manifest().tornPaths()).containsExactly("buffer");
      assertThat(sent.files()).isOne();
      assertThat(sent.bytes()).isEqualTo(Files.size(tree.resolve("buffer")));
      assertThat(MappedRows.countIn(load().resolve("buffer"))).isGreaterThan(counted);

      assertThat(persister.persist(new Progress()).manifest().tornPaths()).isEmpty();
    }
    assertRestorable();
  }

  @Test
  void aLoadedTornFileKeepsItsWholeCopyWhicheverProcessPersistsIt() throws IOException {
    MappedRows buffer = new MappedRows(tree.resolve("buffer"));
    persist();
    buffer.add();
    persist(tree, new SteppedTarget(target, any -> buffer.add()), keeping(1));
    Path loaded = load();
    Files.setAttribute(loaded.resolve("buffer"), "user:regionfs.version", new byte[] {'1'});

    for (int pass = 0; pass < 3; pass++) {
      Files.writeString(loaded.resolve("log"), "pass " + pass);
      Manifest manifest = persist(loaded, target, keeping(1)).manifest();
      assertThat(manifest.lastWholeCopies()).as("pass %d", pass).containsExactly(1L);
    }
    assertThat(MappedRows.countIn(load(1).resolve("buffer"))).isZero();
  }

  @ParameterizedTest
  @ValueSource(strings = {"SQLite format 3\0", "checksumDUCK"})
  void aBusyDatabaseFailsALastPassButLetsItStoreTheCheckpoint(String header) throws IOException {
    MappedRows database = new MappedRows(tree.resolve("metrics"));
    database.setHeader(header.getBytes(ISO_8859_1));
    write("step-1", 2 << 20);
    PersistTarget busy = new SteppedTarget(target, any -> database.add());
    var output = new Schedule.Output(report -> {}, warning -> {}, "--exclude");
    try (Schedule schedule = new Schedule(tree, busy, keeping(1), output)) {
      assertThatThrownBy(schedule::once)
          .hasMessageContainingAll("lacks the present bytes of metrics", "--exclude");
    }

    Path loaded = top.resolve("loaded");
    assertThat(load(1, loaded).warnings())
        .singleElement()
        .asString()
        .contains("metrics", "missing");
    assertThat(contents(loaded)).containsOnlyKeys("step-1");
  }

  @Test
  @Tag("slow")
  void theBuffersOfManyRanksAreStoredByOnePass() throws IOException {
    List<MappedRows> buffers = new ArrayList<>();
    for (int rank = 0; rank < 12; rank++) {
      buffers.add(new MappedRows(tree.resolve("buffer-" + rank)));
    }
    write("step-1", 2 << 20);
    PersistTarget busy = new SteppedTarget(target, any -> buffers.forEach(MappedRows::add));
    ScheduledExecutorService ranks = Executors.newSingleThreadScheduledExecutor();
    var _ = ranks.scheduleAtFixedRate(() -> buffers.forEach(MappedRows::add), 0, 50, MILLISECONDS);
    try {
      assertThat(persist(tree, busy, keeping(1)).manifest().tornPaths()).hasSameSizeAs(buffers);
    } finally {
      ranks.shutdown();
    }
  }

  @Test
  void aFileThatKeepsShrinkingIsNotStoredTorn() throws IOException {
    MappedRows buffer = new MappedRows(tree.resolve("buffer"));
    persist();
    write("step-1", 2 << 20);
    buffer.add();
    PersistTarget busy =
        new SteppedTarget(
            target,
            moment -> {
              if (moment.matches("before write.*buffer")) {
                try (var file = new RandomAccessFile(tree.resolve("buffer").toFile(), "rw")) {
                  file.setLength(file.length() - 1);
                }
              }
            });
    Files.setAttribute(tree.resolve("step-1"), "user:regionfs.version", new byte[] {'1'});

    assertThatThrownBy(() -> persist(tree, busy, keeping(1)))
        .hasMessageStartingWith("buffer was overwritten");
    assertThat(MappedRows.countIn(load().resolve("buffer"))).isZero();
  }

  @Test
  @Tag("slow")
  void aFileThatIsRenamedWithoutAPauseIsNotLeftOut() throws Exception {
    write("step-1/shard", 10 * LARGE);
    write("spool/0", 10);
    AtomicBoolean ended = new AtomicBoolean();
    FutureTask<Integer> renames =
        new FutureTask<>(() -> {
          int number = 0;
          for (; !ended.get(); number++) {
            Files.move(tree.resolve("spool/" + number), tree.resolve("spool/" + (number + 1)));
          }
          return number;
        });
    DaemonThreads.start(renames, "renames");
    try (Persister persister = new Persister(tree, target, keeping(1))) {
      assertThat(persister.persist(new Progress()).manifest().files()).hasSize(2);
    } finally {
      ended.set(true);
      assertThat(renames.get()).isPositive();
    }
  }
}
