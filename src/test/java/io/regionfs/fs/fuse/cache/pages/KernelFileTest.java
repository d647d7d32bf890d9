package io.regionfs.fs.fuse.cache.pages;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.posix.LibC;
import io.regionfs.fs.fuse.cache.pages.ModelKernel.Release;
import io.regionfs.fs.fuse.cache.pages.ModelRace.Call;
import io.regionfs.testing.Rounds;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Seeded races against a model of the kernel. -Dregionfs.model.seeds=N runs more of them. */
class KernelFileTest {
  private static final int SEEDS = Integer.getInteger("regionfs.model.seeds", Rounds.of(40, 2000));

  private static final String MAPPED_LOG =
      "STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, APPEND STAT, READ";

  /** Commas separate the programs. */
  private static void race(
      Release release, String programs, int seeds, long longestNanos, Consumer<ModelHost> change) {
    race(release, programs, seeds, longestNanos, 1, change);
  }

  private static void race(
      Release release,
      String programs,
      int seeds,
      long longestNanos,
      int leastRecords,
      Consumer<ModelHost> change) {
    for (int seed = 0; seed < seeds; seed++) {
      try (ModelHost host =
          new ModelHost(seed, release, new byte[(leastRecords + seed % 5) * ModelRace.RECORD])) {
        host.leased = !programs.contains("OTHER_") && seed % 2 == 1;
        change.accept(host);
        if (host.announcesStores && programs.matches(".*\\b(STORE|WRITE).*")) {
          host.open(LibC.O_RDWR);
        }
        ModelRace race = new ModelRace(host, longestNanos);
        race.run(
            Stream.of(programs.split(", "))
                .map(calls -> Stream.of(calls.split(" ")).map(Call::valueOf).toList())
                .toList());

      } catch (AssertionError e) {
        throw new AssertionError(release + ", seed " + seed + ": " + e.getMessage(), e.getCause());
      }
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        MAPPED_LOG,
        "READ, READ STAT, OTHER_APPENDS, APPEND LENGTHEN ALLOCATE TOUCH",
        "STORE, STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, APPEND LENGTHEN ALLOCATE TOUCH, STAT",
        "STORE_HEADER, STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, WRITE APPEND, STAT",
        "READ, READ, WRITE APPEND LENGTHEN",
        "READ, READ LOOKUP, STAT LOOKUP, APPEND LENGTHEN",
        "READ, READ LOOKUP, WRITE_PAGES APPEND",
        "READ, READ STAT, READ LOOKUP, OTHER_RECALLS",
        "STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, WRITE_PAGES, STAT LOOKUP"
      })
  void aGrowingFileKeepsItsBytesAndNobodyWaitsForATimer(String programs) {
    for (Release release : Release.values()) {
      race(release, programs, SEEDS, KernelFile.WAKING_NANOS, host -> {});
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "READ, READ STAT, OTHER_APPENDS, OTHER_APPENDS OTHER_SHORTENS, TOUCH",
        "READ, READ STAT, OTHER_APPENDS, APPEND SHORTEN",
        "READ, READ, READ, REWRITE",
        "STORE_HEADER, STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, OTHER_SHORTENS APPEND, TOUCH, STAT",
        "STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, WRITE SHORTEN LENGTHEN, STAT"
      })
  void aShrinkingFileKeepsItsBytesAndNoDeadlinePasses(String programs) {
    for (Release release : Release.values()) {
      race(release, programs, SEEDS, KernelFileUpdater.PATIENT_NANOS, host -> {});
    }
  }

  /** The kernel takes no smaller size during its own resize, which may wait for the READ. */
  @ParameterizedTest
  @ValueSource(
      strings = {"OTHER_SHORTENS APPEND, SHORTEN LENGTHEN TOUCH", "WRITE SHORTEN OTHER_SHORTENS"})
  void aFileThatTwoHostsResizeKeepsItsBytes(String resizes) {
    String programs = "STORE_HEADER, STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, STAT, " + resizes;
    for (Release release : Release.values()) {
      race(release, programs, SEEDS, Long.MAX_VALUE, host -> {});
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "STORE_HEADER LOAD, LOAD REFRESH, REFRESH, OTHER_OVERWRITES, OTHER_OVERWRITES, SYNC RECLAIM",
        "STORE LOAD, LOAD REFRESH, OTHER_OVERWRITES, OTHER_APPENDS, STAT"
      })
  void aRefreshLeavesNoOldByteAndDropsOnlyChangedPages(String programs) {
    for (Release release : Release.values()) {
      race(release, programs, SEEDS, KernelFileUpdater.PATIENT_NANOS, host -> {});
    }
  }

  /** Races on a file that is long enough to be fetched ahead. Returns the READs that profit. */
  private static long raceAhead(
      Release release, String programs, int seeds, Consumer<ModelHost> change) {
    List<ModelHost> hosts = new ArrayList<>();
    race(
        release,
        programs,
        seeds,
        Long.MAX_VALUE,
        64,
        host -> {
          host.leased = true;
          hosts.add(host);
          change.accept(host);
        });
    return hosts.stream().mapToLong(host -> host.fetchers.answeredReads.sum()).sum();
  }

  /** {@link ModelHost#read} checks each answer. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "READ, READ RECLAIM, OTHER_RECALLS",
        "READ, READ RECLAIM, OVERWRITE APPEND SHORTEN LENGTHEN",
        "READ RECLAIM, WRITE WRITE_PAGES",
        "STORE_ALL, READ, SYNC RECLAIM"
      })
  void bytesThatWereFetchedAheadAreNeverStale(String programs) {
    for (Release release : Release.values()) {
      assertThat(raceAhead(release, programs, SEEDS / 4, host -> {})).isPositive();
    }
  }

  @Test
  void nothingIsFetchedAheadWithoutALeaseThatCoversTheBytes() {
    assertThat(raceAhead(Release.LINUX_6_8, "READ", 2, host -> host.leased = false)).isZero();
    assertThat(raceAhead(Release.LINUX_6_8, "READ", 2, host -> host.state.distrust())).isZero();
  }

  @Test
  void fetchedBytesAreStaleUnlessAWriteBackEndsThem() {
    assertThatThrownBy(() ->
            raceAhead(
                Release.LINUX_6_8, "STORE_ALL", 2000, host -> host.announcesWriteBacks = false))
        .hasMessageContaining("the answer to the READ");
  }

  /** The readers begin after the truncation, so each must end where the file does. */
  @Test
  void readersWaitForASizeThatTheKernelCouldNotBeGivenInTime() {
    for (int seed = 0; seed < SEEDS; seed++) {
      byte[] bytes = new byte[PageRequest.PAGE + ModelRace.RECORD];
      try (ModelHost host = new ModelHost(seed, Release.LINUX_7_3, bytes)) {
        host.resizeAtHome(bytes.length - 1);
        host.leased = true;
        host.lateReaches = 12;
        for (int reader = 0; reader < 4; reader++) {
          host.threads.start(
              "reader", () -> assertThat(host.kernel.read().length).isEqualTo(bytes.length - 1));
        }
        host.threads.run();
      }
    }
  }

  /** Returns how many attempts a write of one more byte has taken. */
  private static int extend(ModelHost host, int value) {
    int attempts = 1;
    while (!host.kernel.extendLastPage(
        (byte) value, (received, answer) -> serveWrite(host, received, answer))) {
      attempts++;
    }
    assertThat(host.file()[host.file().length - 1]).as("written byte").isEqualTo((byte) value);
    return attempts;
  }

  private static void serveWrite(
      ModelHost host, ModelKernel.Received received, Consumer<Boolean> answer) {
    PageRequest write = received.write();
    byte[] bytes = {received.value()};
    host.keeper.beforeCachedWrite(write);
    if (host.mustBeRepeated(write, bytes)) {
      answer.accept(false);
      return;
    }
    host.writeAtHome(write.offset(), bytes);
    host.keeper.answerCachedWrite(
        write, () -> host.wroteThrough(write.offset(), bytes), () -> answer.accept(true));
  }

  private static void withChangedLastPage(int seed, Consumer<ModelHost> program) {
    try (ModelHost host = new ModelHost(seed, Release.LINUX_7_3, new byte[ModelRace.RECORD])) {
      host.open(LibC.O_RDWR).evidence.onSeen();
      host.threads.start(
          "program",
          () -> {
            assertThat(host.kernel.storeMapped(0, () -> 0, 1)).isTrue();
            program.accept(host);
          });
      host.threads.run();
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"nothing", "fsync", "write-back and stat"})
  void aWriteOfZerosThatNoWriteBackOverlapsIsNotRepeated(String before) {
    for (int seed = 0; seed < SEEDS; seed++) {
      withChangedLastPage(
          seed,
          host -> {
            if (before.equals("fsync")) {
              host.kernel.fsync(host.state::onSynced);
            } else if (before.equals("write-back and stat")) {
              host.kernel.sync();
              var _ = host.kernel.stat(false);
            }
            assertThat(extend(host, 0)).isOne();
          });
    }
  }

  @Test
  void aWriteThatAWriteBackHasZeroedIsRepeated() {
    AtomicInteger repeated = new AtomicInteger();
    for (int seed = 0; seed < 5 * SEEDS; seed++) {
      withChangedLastPage(
          seed,
          host -> {
            host.threads.start("flusher", host.kernel::sync);
            host.threads.start("syncer", () -> host.kernel.fsync(host.state::onSynced));
            repeated.addAndGet(extend(host, 7) - 1);
          });
    }
    assertThat(repeated).hasPositiveValue();
  }

  @Test
  void readersFindOldBytesUnlessARecallRevokesThePages() {
    assertThatThrownBy(() ->
            race(
                Release.LINUX_7_3,
                "READ, READ, OTHER_RECALLS",
                2000,
                Long.MAX_VALUE,
                host -> host.announcesRecalls = false))
        .hasMessageContaining("read byte");
  }

  @Test
  void readersFindZerosUnlessPaddingIsDropped() {
    for (Release release : Release.values()) {
      assertThatThrownBy(() ->
              race(
                  release,
                  "READ, READ, STAT, OTHER_APPENDS",
                  2000,
                  Long.MAX_VALUE,
                  host -> host.dropsPadding = false))
          .hasMessageContaining("read byte");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"APPEND STAT", "LENGTHEN"})
  void appendsBecomeZerosUnlessTheSizeCoversAllTwins(String growth) {
    String programs = "STORE_HEADER, SYNC RECLAIM, OTHER_APPENDS, " + growth;
    assertThatThrownBy(() ->
            race(
                Release.LINUX_7_3,
                programs,
                2000,
                Long.MAX_VALUE,
                host -> host.announcesStores = false))
        .hasMessageContaining("stored byte");
  }
}
