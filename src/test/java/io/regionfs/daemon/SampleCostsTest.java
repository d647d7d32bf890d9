package io.regionfs.daemon;

import static io.regionfs.fs.FileSystem.OPEN_PAGED;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.caching.copies.CachedCopies;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The calls that the small files of a cache cost, on large hosts that have listed them. */
class SampleCostsTest {
  private static final int FILES = 300;
  private static final int BYTES = 40_000;
  private static final int HELD_PIECES = 128;

  private final SimulatedCluster cluster = new SimulatedCluster(SimulatedCluster.SEED);
  private final List<byte[]> contents = new ArrayList<>();
  private final NodeHost keeper;
  private final NodeHost reader;
  private final TestCache cache;

  /** The files that {@link #keeper} keeps. */
  private final List<Integer> remote;

  SampleCostsTest(@TempDir Path origin) throws IOException {
    cluster.useProcessors(64);
    keeper = cluster.add(64 << 20);
    reader = cluster.add(64 << 20);
    cluster.pass(Duration.ofSeconds(5));
    for (int i = 0; i < FILES; i++) {
      contents.add(TestCache.write(origin.resolve("f" + i), BYTES, i));
    }
    cache = new TestCache(cluster, keeper, origin.toRealPath());
    cache.refresh(keeper);
    try (OpenDirectory listing = reader.files().openDirectory(cache.top)) {
      listing.list(0, (name, inode, type, cookie) -> true);
    }
    IntStream.range(0, FILES).forEach(i -> assertThat(cache.read(keeper, "f" + i)).hasSize(BYTES));
    remote =
        IntStream.range(0, FILES)
            .filter(i -> keeper.cached().find(cache.inode(keeper, "f" + i)) != null)
            .boxed()
            .toList();
    cluster.pass(Duration.ofSeconds(20));
  }

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  private void read(int file) {
    assertThat(Arrays.mismatch(cache.read(reader, "f" + file), contents.get(file))).isEqualTo(-1);
  }

  private List<Network.Call> callsAboutFiles() {
    return cluster.network.record(call ->
        (call.request().hasQuery() && !call.request().getQuery().hasNodes())
            || call.request().hasOperation()
            || call.request().hasHome());
  }

  private static boolean readsFiles(Network.Call call) {
    return call.request().getHome().hasReadFiles();
  }

  @Test
  void aSampleCostsOneCallToItsKeeperAndLeavesNoCopy() {
    read(remote.get(0));
    List<Network.Call> calls = callsAboutFiles();
    long transfers = cluster.network.transfers();
    IntStream.range(0, FILES).forEach(this::read);
    assertThat(cluster.network.transfers()).isEqualTo(transfers);
    assertThat(calls).filteredOn(call -> !readsFiles(call)).isEmpty();
    assertThat(calls).hasSameSizeAs(remote);
    assertThat(reader.cached().all()).hasSize(FILES - remote.size());

    int changed = remote.get(0);
    contents.set(changed, TestCache.write(cache.origin.resolve("f" + changed), BYTES, -1));
    List.copyOf(keeper.cached().all()).forEach(keeper.cached()::evict);
    read(changed);
  }

  @Test
  void aSealedSampleCostsOneCallToItsHomeAndLeavesACopy() {
    ModelFiles made = new ModelFiles();
    List<ModelFile> sealed =
        IntStream.range(0, 10).mapToObj(i -> made.sealed(keeper, InodeId.ROOT, 110_000)).toList();
    sealed.get(0).check(reader);
    List<Network.Call> calls = cluster.network.record(SampleCostsTest::readsFiles);
    long transfers = cluster.network.transfers();
    try (TransferBuffer bounceBuffer = reader.files().newBuffer(128 << 10)) {
      for (ModelFile file : sealed.subList(1, 10)) {
        try (OpenFile open = reader.files().open(file.inode, 0, ModelFile.CALLER)) {
          open.readPages(
              0,
              128 << 10,
              bounceBuffer,
              (address, count) ->
                  assertThat(address).as("no copy").isNotEqualTo(bounceBuffer.address()));
        }
      }
    }
    sealed.forEach(file -> file.check(reader));

    assertThat(calls).hasSize(9);
    assertThat(cluster.network.transfers()).isEqualTo(transfers);
    assertThat(sealed).allMatch(file -> reader.cached().findWhole(file.inode) != null);
  }

  private OpenFile openPaged(int file) {
    InodeId inode = cache.inode(reader, "f" + file);
    return reader.files().open(inode, OPEN_PAGED, ModelFile.CALLER);
  }

  private long bytesMoved() {
    return Stream.of(keeper, reader)
        .map(host -> host.cached().counts())
        .mapToLong(counts -> counts.peerBytes().sum() + counts.sourceBytes().sum())
        .sum();
  }

  @Test
  void aSampleWhosePagesTheKernelHasMovesNoBytesBetweenColdOnes() {
    long before = bytesMoved();
    for (int i = 0; i < 40; i += 2) {
      read(remote.get(i));
      openPaged(remote.get(i + 1)).close();
    }
    assertThat(bytesMoved() - before).isEqualTo(20L * BYTES);

    try (OpenFile reclaimed = openPaged(remote.get(1))) {
      assertThat(TestCache.read(reader, reclaimed)).isEqualTo(contents.get(remote.get(1)));
    }
  }

  @Test
  void afterItsEvictionSuchASampleIsNotLoadedButAChangeIsNoticed() {
    for (NodeHost host : List.of(keeper, reader)) {
      List.copyOf(host.cached().all()).forEach(host.cached()::evict);
    }
    long before = bytesMoved();
    IntStream.range(0, 20).forEach(file -> openPaged(file).close());
    assertThat(bytesMoved()).isEqualTo(before);

    int changed = remote.get(0);
    contents.set(changed, TestCache.write(cache.origin.resolve("f" + changed), BYTES, -1));
    assertThatThrownBy(() -> openPaged(changed).close())
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
    read(changed);
  }

  @Test
  void oneAnswerOfItsKeeperConfirmsAllSamplesThatWereReadBefore() {
    remote.forEach(this::read);
    cluster.pass(Duration.ofSeconds(1));
    List<Network.Call> calls = cluster.network.record(SampleCostsTest::readsFiles);
    remote.subList(0, 20).forEach(file -> openPaged(file).close());
    assertThat(calls).hasSize(1);

    try (OpenFile reclaimed = openPaged(remote.get(1))) {
      assertThat(TestCache.read(reader, reclaimed)).isEqualTo(contents.get(remote.get(1)));
    }
    assertThat(calls).hasSize(2);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void anEvictionEndsWhatIsKnownAtTheNextAnswerOrAfterAMoment(boolean answered) {
    int changed = remote.get(0);
    read(changed);
    TestCache.write(cache.origin.resolve("f" + changed), BYTES, -1);
    CachedCopies copies = keeper.cached();
    InodeId inode = cache.inode(keeper, "f" + changed);
    assertThat(copies.evict(Objects.requireNonNull(copies.find(inode)))).isTrue();
    if (answered) {
      read(remote.get(1));
    } else {
      cluster.pass(Duration.ofMillis(100));
    }

    assertThatThrownBy(() -> openPaged(changed).close())
        .isInstanceOfSatisfying(
            FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
  }

  @Test
  void manyOpenSamplesAreReadAlthoughOnlySomeAreHeld() {
    List<OpenFile> open = remote.stream().map(file -> cache.open(reader, "f" + file)).toList();
    for (int i = 0; i < open.size(); i++) {
      try (OpenFile file = open.get(i)) {
        assertThat(Arrays.mismatch(TestCache.read(reader, file), contents.get(remote.get(i))))
            .isEqualTo(-1);
      }
    }
    assertThat(open).hasSizeGreaterThan(HELD_PIECES);
  }

  @Test
  void filesThatStayOpenUnreadCostLaterSamplesNoFurtherCall() {
    List<OpenFile> mapped =
        remote.stream().limit(HELD_PIECES).map(i -> cache.open(reader, "f" + i)).toList();
    List<Network.Call> calls = callsAboutFiles();
    read(remote.get(HELD_PIECES));
    assertThat(calls).hasSize(1);
    mapped.forEach(OpenFile::close);
  }

  @Test
  void theOpenOfALargerFileWhosePagesTheKernelHasMovesNoBytesEither() {
    List<String> names = IntStream.range(0, 8).mapToObj(i -> "large" + i).toList();
    names.forEach(name -> TestCache.write(cache.origin.resolve(name), 2 << 20, 0));
    cache.refresh(keeper);
    names.forEach(name -> assertThat(cache.read(keeper, name)).hasSize(2 << 20));
    long before = bytesMoved();
    for (String name : names) {
      reader.files().open(cache.inode(reader, name), OPEN_PAGED, ModelFile.CALLER).close();
    }
    assertThat(bytesMoved()).isEqualTo(before);
  }

  @Test
  void aSampleThatIsOpenAcrossARestartIsFetchedAtItsRead() {
    InodeId inode = cache.inode(reader, "f" + remote.get(0));
    try (OpenFile inherited = reader.files().resume(inode, 0, ModelFile.CALLER, false)) {
      assertThat(TestCache.read(reader, inherited)).isEqualTo(contents.get(remote.get(0)));
    }
  }

  @Test
  void eachProcessorHasAReadInFlight() {
    read(remote.get(0));
    List<Network.Call> calls = cluster.network.record(SampleCostsTest::readsFiles);
    Runnable deliver = cluster.network.holdReplies(SampleCostsTest::readsFiles);
    var reads =
        remote.stream().limit(64).map(file -> cluster.runInBackground(() -> read(file))).toList();
    cluster.pass(Duration.ofMillis(200));
    assertThat(calls).hasSize(64);
    deliver.run();
    reads.forEach(cluster::join);
  }

  @Test
  void manyReadersThatHaveNotListedTheFilesCauseOneListing() {
    NodeHost late = cluster.add(64 << 20);
    List<Network.Call> calls = cluster.network.record(call -> call.request().getQuery().hasList());
    Runnable deliver = cluster.network.holdReplies(call -> call.request().getQuery().hasList());
    var lookups =
        IntStream.range(0, 32)
            .mapToObj(file -> cluster.inBackground(() -> cache.inode(late, "f" + file)))
            .toList();
    cluster.pass(Duration.ofMillis(100));
    assertThat(calls).hasSize(1);
    deliver.run();
    lookups.forEach(cluster::join);
  }

  @Test
  void afterAnElectionOneCallRenewsEachPage() {
    cluster.consensus.elect();
    cluster.pass(Duration.ofSeconds(5));
    List<Network.Call> calls =
        cluster.network.record(
            call -> call.request().getQuery().hasList() || call.request().getQuery().hasLookup());
    IntStream.range(0, FILES).forEach(this::read);
    assertThat(calls).hasSize(2).allMatch(call -> call.request().getQuery().getList().hasKnown());
    var again = calls.get(0).request().getQuery();
    assertThat(cluster.consensus.answer(again).getPage())
        .matches(page -> page.getEntriesCount() == 0 && page.getUnchangedCount() > 0);
  }

  @Test
  void copiesAtRestAreNotAnnouncedAgainButStayKnown() throws IOException {
    int file = remote.get(0);
    List.copyOf(keeper.cached().all()).forEach(keeper.cached()::evict);
    assertThat(cluster.operator().prefetch(reader, List.of(cache.inode(reader, "f" + file)), BYTES))
        .allMatch(outcome -> outcome.error().isEmpty());
    cluster.pass(Duration.ofSeconds(20));
    List<Network.Call> calls =
        cluster.network.record(
            call -> call.request().getHome().getCache().getAnnounce().getReplicasCount() > 0);
    cluster.pass(Duration.ofMinutes(6));
    assertThat(calls).isEmpty();

    Files.delete(cache.origin.resolve("f" + file));
    assertThat(cache.read(keeper, "f" + file)).isEqualTo(contents.get(file));
  }
}
