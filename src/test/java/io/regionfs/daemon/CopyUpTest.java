package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFile.O_TRUNC;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.LockRequest.Kind;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.memory.WordCall;
import io.regionfs.memory.WordChange;
import io.regionfs.memory.WordCondition;
import io.regionfs.memory.words.WordWaits;
import io.regionfs.simulation.Network;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Changes of an origin's files in a writable cache that meet races and faults. Without mounts. */
@SuppressWarnings("NullAway.Init") // set before each test
class CopyUpTest {
  private static final Name DATA = Name.of("data");

  @TempDir private Path here;
  private final SimulatedCluster cluster = new SimulatedCluster(SEED, Duration.ZERO);
  private Path origin;
  private NodeHost first;
  private NodeHost second;
  private TestCache cache;

  CopyUpTest() throws IOException {
    cluster.checkInvariants();
  }

  @BeforeEach
  void start() throws Exception {
    origin = Files.createDirectory(here.toRealPath().resolve("origin"));
    cluster.addAll(2, 16 * MIB);
    first = cluster.nodes.get(0);
    second = cluster.nodes.get(1);
    cache = new TestCache(cluster, first, origin);
    var writable = new CacheMessages.Options(cache.top.value(), List.of(), true, null);
    var _ = first.caches().addOptions(writable);
  }

  @AfterEach
  void end() throws IOException {
    cluster.close();
  }

  private byte[] importData(int size) {
    byte[] bytes = TestCache.write(origin.resolve("data"), size, 1);
    assertThat(cache.refresh(first).failed()).isZero();
    return bytes;
  }

  private Attributes data(NodeHost host) {
    return host.files().lookup(cache.top, DATA);
  }

  private OpenFile openToWrite(NodeHost host) {
    return host.files().open(data(host).inode(), O_RDWR, CALLER);
  }

  /** Changes one byte in the file, and in what is expected of it. */
  private static void flip(NodeHost host, OpenFile file, byte[] expected, int offset) {
    TestCache.write(host, file, offset, (byte) ~expected[offset]);
    expected[offset] = (byte) ~expected[offset];
  }

  private long usedBytes() {
    return cluster.running().stream().mapToLong(host -> host.lent().usedBytes()).sum();
  }

  private static boolean isCommit(Network.Call call) {
    return call.request().getOperation().getCopyUp().getBytes().hasLayout();
  }

  @Test
  void opensLocksAndEqualModesCopyNothing() {
    byte[] bytes = importData(40 * MIB);
    var same = new AttributeChange(data(first).mode(), null, null, null, null, null);

    try (OpenFile file = openToWrite(second)) {
      file.lock(flock(1, Kind.EXCLUSIVE), false);
      file.noteMapped();
      first.files().setAttributes(data(first).inode(), same, CALLER);

      assertThat(TestCache.read(second, file)).isEqualTo(bytes);
      assertThat(data(first).hasOrigin()).isTrue();
      assertThat(usedBytes()).isZero();
    }
  }

  @Test
  void aFileThatWasOnlyMappedSurvivesTheLossOfThatHostWithoutAMark() {
    byte[] bytes = importData(3 * MIB);
    openToWrite(second).noteMapped();

    second.kill();
    second.loseMemory();
    cluster.awaitLeaseEnd(second);

    assertThat(cache.read(first, "data")).isEqualTo(bytes);
    assertThat(first.metadata().mayHaveLostStores()).isFalse();
  }

  @Test
  void aLostHostsMappingMarksTheFileOnceAnotherHostHasCopiedIt() {
    byte[] bytes = importData(1000);
    OpenFile mapped = openToWrite(second);
    mapped.noteMapped();
    try (OpenFile writer = openToWrite(first)) {
      flip(first, writer, bytes, 0);
    }
    assertThat(TestCache.read(second, mapped)).isEqualTo(bytes);

    second.kill();
    cluster.awaitLeaseEnd(second);

    assertThat(first.metadata().mayHaveLostStores()).isTrue();
  }

  @Test
  void earlierDescriptorsAndLocksOfAllHostsStayWithTheCopy() {
    byte[] bytes = importData(3 * MIB);
    Attributes before = data(first);
    try (OpenFile reader = cache.open(first, "data");
        OpenFile writer = openToWrite(second)) {
      assertThat(TestCache.read(first, reader)).isEqualTo(bytes);
      reader.lock(flock(1, Kind.SHARED), false);

      flip(second, writer, bytes, MIB);

      assertThat(TestCache.read(first, reader)).isEqualTo(bytes);
      assertFails(Errno.EAGAIN, () -> writer.lock(flock(2, Kind.EXCLUSIVE), false));
    }
    assertThat(data(first).hasOrigin()).isFalse();
    assertThat(data(first).inode()).isEqualTo(before.inode());
    assertThat(data(first).access()).isEqualTo(before.access());
  }

  @Test
  void aLaterVersionKeepsItsInodeNumberWhenItIsCopied() {
    var _ = importData(1000);
    long number = data(first).shownNumber();
    byte[] bytes = importData(2000);

    try (OpenFile file = openToWrite(second)) {
      flip(second, file, bytes, 0);

      assertThat(second.files().shownNumber(data(second).inode())).isEqualTo(number);
    }
    assertThat(data(first).shownNumber()).isEqualTo(number);
  }

  @Test
  void hostsThatWriteAtOnceMakeOneCopy() {
    byte[] bytes = importData(10 * MIB);
    List<Network.Call> commits = cluster.network.record(CopyUpTest::isCommit);

    cluster.inParallel(
        IntStream.range(0, 4)
            .<Runnable>mapToObj(number ->
                () -> {
                  NodeHost host = number % 2 == 0 ? first : second;
                  try (OpenFile file = openToWrite(host)) {
                    flip(host, file, bytes, number * MIB);
                  }
                })
            .toList());

    assertThat(cache.read(second, "data")).isEqualTo(bytes);
    assertThat(commits).hasSize(1);
    assertThat(usedBytes()).isEqualTo(bytes.length);
  }

  @Test
  void aFileThatExceedsEachHostIsCopiedToSeveral() {
    byte[] bytes = importData(25 * MIB + 1);

    try (OpenFile file = openToWrite(second)) {
      flip(second, file, bytes, 0);
      flip(second, file, bytes, bytes.length - 1);
    }

    assertThat(data(first).layout().parts()).hasSize(2);
    assertThat(cache.read(first, "data")).isEqualTo(bytes);
  }

  @Test
  void holesTakeNoMemoryInTheCopy() throws IOException {
    try (var sparse = new RandomAccessFile(origin.resolve("data").toFile(), "rw")) {
      sparse.setLength(1L << 40);
      sparse.seek(1L << 39);
      sparse.write(7);
    }
    cache.refresh(first);

    try (OpenFile file = openToWrite(second)) {
      TestCache.write(second, file, 0, (byte) 1);

      assertThat(file.seek(MIB, false)).isEqualTo(1L << 39);
    }
    assertThat(data(first).size()).isEqualTo(1L << 40);
    assertThat(usedBytes()).isLessThan(3 * MIB);
  }

  @Test
  void aCopyHasTheMountsReplicasBeforeTheWriteReturns() {
    NodeHost third = cluster.add(16 * MIB, "replicas=2");
    byte[] bytes = importData(3 * MIB);
    flip(third, openToWrite(third), bytes, 5);
    assertThat(data(first).home()).isEqualTo(third.id());

    third.kill();
    third.loseMemory();
    cluster.awaitLeaseEnd(third);

    assertThat(cache.read(first, "data")).isEqualTo(bytes);
  }

  @Test
  void aCopyWithoutRoomLeavesTheOriginsFileAndReadsNothingOfIt() {
    byte[] bytes = importData(40 * MIB);

    try (OpenFile file = openToWrite(first)) {
      assertFails(Errno.ENOSPC, () -> flip(first, file, bytes, 0));

      assertThat(cache.listed(first).loadedBytes()).isLessThan(8 * MIB);
      assertThat(TestCache.read(first, file)).isEqualTo(bytes);
    }
    assertThat(data(second).hasOrigin()).isTrue();
  }

  @Test
  void aWriteBackWithoutRoomForTheCopyFailsAllReadsUntilASyncReportsIt() {
    byte[] bytes = importData(40 * MIB);

    try (OpenFile reader = openToWrite(second);
        OpenFile mapped = openToWrite(first);
        TransferBuffer page = first.files().newBuffer(1)) {
      mapped.noteMapped();
      assertFails(Errno.ENOSPC, () -> mapped.writePages(0, page, 0, 1));

      assertFails(Errno.EIO, () -> TestCache.read(first, mapped));
      assertFails(Errno.EIO, () -> TestCache.read(second, reader));
      assertFails(Errno.EIO, () -> cache.read(second, "data"));
      assertFails(Errno.ENOSPC, () -> mapped.fsync(false));
      assertThat(TestCache.read(second, reader)).isEqualTo(bytes);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void storesIntoAReplacedVersionMarkTheFileUntilASyncReportsThem(boolean isReplacedFirst) {
    var _ = importData(40 * MIB);

    try (OpenFile mapped = openToWrite(first);
        TransferBuffer page = first.files().newBuffer(1)) {
      Errno cause = isReplacedFirst ? Errno.ESTALE : Errno.ENOSPC;
      if (isReplacedFirst) {
        var _ = importData(500);
      }
      assertFails(cause, () -> mapped.writePages(0, page, 0, 1));
      byte[] later = importData(1000);

      assertFails(Errno.EIO, () -> cache.read(second, "data"));
      assertFails(cause, () -> mapped.fsync(false));
      assertThat(cache.read(second, "data")).isEqualTo(later);
    }
    assertThat(first.metadata().mayHaveLostStores()).isFalse();
  }

  @Test
  void aCopyCountsTowardsItsQuota() {
    byte[] bytes = importData(3 * MIB);
    var _ = cluster.operator().limitBytes(InodeId.ROOT, 2 * MIB);
    try (OpenFile file = openToWrite(second)) {
      assertFails(Errno.EDQUOT, () -> flip(second, file, bytes, 0));

      var _ = cluster.operator().limitBytes(InodeId.ROOT, 4 * MIB);
      flip(second, file, bytes, 0);
    }

    cluster.eventually(
        () -> assertThat(first.files().statFs(cache.top).freeBytes()).isEqualTo(MIB));
  }

  @Test
  void aHostThatIsLostDuringItsCopyLeavesTheFileToTheNextWriter() {
    byte[] bytes = importData(20 * MIB);
    OpenFile lost = openToWrite(second);
    Runnable release = cluster.network.hold(CopyUpTest::isCommit);
    var unusedWrite = cluster.runInBackground(() -> TestCache.write(second, lost, 0, (byte) 0));
    cluster.await(() -> usedBytes() >= bytes.length, () -> "nothing is copied");

    second.kill();
    cluster.awaitLeaseEnd(second);
    release.run();
    assertThat(cache.read(first, "data")).isEqualTo(bytes);
    cluster.startAgain(second);
    try (OpenFile file = openToWrite(first)) {
      flip(first, file, bytes, 1);
    }

    assertThat(cache.read(second, "data")).isEqualTo(bytes);
  }

  @Test
  void aCopyThatTakesMinutesIsNotTakenForDead() {
    byte[] bytes = importData(20 * MIB);
    List<Network.Call> commits = cluster.network.record(CopyUpTest::isCommit);
    try (OpenFile file = openToWrite(second)) {
      var write = cluster.runInBackground(() -> flip(second, file, bytes, 0));
      long start = cluster.environment().nanos();
      while (!write.isDone()) {
        long copied = usedBytes();
        Runnable release = cluster.network.hold(call -> call.request().getHome().hasExpose());
        cluster.pass(Duration.ofSeconds(5));
        release.run();
        cluster.await(() -> write.isDone() || usedBytes() > copied, () -> "the copy stands still");
      }
      cluster.join(write);
      assertThat(Duration.ofNanos(cluster.environment().nanos() - start))
          .isGreaterThan(Duration.ofMinutes(1));
    }
    assertThat(commits).hasSize(1);
    assertThat(cache.read(first, "data")).isEqualTo(bytes);
  }

  @Test
  void aRemovedFileIsCopiedForItsDescriptorsAlone() {
    byte[] bytes = importData(3 * MIB);
    try (OpenFile reader = cache.open(first, "data");
        OpenFile writer = openToWrite(second)) {
      first.files().unlink(cache.top, DATA);

      flip(second, writer, bytes, 0);

      assertThat(TestCache.read(first, reader)).isEqualTo(bytes);
    }
    assertFails(Errno.ENOENT, () -> cache.inode(first, "data"));
    cluster.eventually(() -> assertThat(usedBytes()).isZero());
  }

  @Test
  void aWriteFailsIfARefreshHasReplacedTheVersionOfItsDescriptor() {
    byte[] old = importData(1000);
    try (OpenFile file = openToWrite(second)) {
      assertThat(TestCache.read(second, file)).isEqualTo(old);
      byte[] later = importData(2000);

      assertFails(Errno.ESTALE, () -> flip(second, file, old, 0));

      assertThat(cache.read(first, "data")).isEqualTo(later);
    }
  }

  @Test
  void aWriteFailsIfOnlyTheEndsOfItsVersionAreKnownToBeAtTheOrigin() throws IOException {
    byte[] bytes = importData(20 * MIB);
    try (OpenFile file = openToWrite(second)) {
      try (var changed = new RandomAccessFile(origin.resolve("data").toFile(), "rw")) {
        changed.seek(15 * MIB);
        changed.write(~bytes[15 * MIB]);
        changed.setLength(bytes.length + 1);
      }

      assertFails(Errno.ESTALE, () -> flip(second, file, bytes, 0));
    }
    cluster.eventually(() -> assertThat(usedBytes()).isZero());
  }

  @Test
  void aRenameCopiesTheVersionThatTheOriginHasNow() {
    var _ = importData(1000);
    byte[] later = TestCache.write(origin.resolve("data"), 2000, 2);

    second.files().rename(cache.top, DATA, cache.top, Name.of("moved"), 0);

    assertThat(cache.read(first, "moved")).isEqualTo(later);
  }

  @Test
  void emptyingAFileNeedsNeitherRoomNorItsOrigin() throws IOException {
    var _ = importData(40 * MIB);
    Files.delete(origin.resolve("data"));

    second.files().open(data(second).inode(), O_RDWR | O_TRUNC, CALLER).close();

    assertThat(data(first).size()).isZero();
    assertThat(cache.listed(first).loadedBytes()).isZero();
  }

  @ParameterizedTest
  @ValueSource(ints = {1000, 3 * MIB})
  void aCopyThatIsSealedLaterIsNotReadFromCachedCopiesOfTheOrigin(int size) {
    NodeHost third = cluster.add(16 * MIB);
    byte[] bytes = importData(size);
    for (NodeHost host : cluster.nodes) {
      var _ = cluster.operator().prefetch(host, List.of(data(host).inode()), 0);
    }
    try (OpenFile file = openToWrite(second)) {
      flip(second, file, bytes, size / 2);
    }

    ModelFiles.seal(second, data(second).inode());

    assertThat(cache.read(third, "data")).isEqualTo(bytes);
    assertThat(cache.read(first, "data")).isEqualTo(bytes);
  }

  @Test
  void aWaitThatBeganBeforeTheCopySeesAnotherHostsChange() throws IOException {
    Files.write(origin.resolve("data"), new byte[Long.BYTES]);
    cache.refresh(first);
    WordCall load = WordCall.load(0).waitingFor(WordCondition.atLeast(1));
    try (OpenFile waiter = openToWrite(first);
        OpenFile adder = openToWrite(second)) {
      var wait = waiter.words().beginWait(load, OptionalLong.empty(), WordWaits.FOREVER);
      cluster.pass(Duration.ofSeconds(10));
      assertThat(wait.outcome()).isNotDone();
      assertThat(data(first).hasOrigin()).isTrue();

      var _ = adder.words().use(WordCall.change(0, WordChange.add(1)));
      cluster.pass(Duration.ofMillis(100));

      assertThat(wait.outcome()).isCompletedWithValue(true);
    }
  }

  @Test
  void lmdbsLockFilesAreReadOnlyWhileTheirDataFilesAreTheOrigins() {
    Stream.of("data.mdb", "lock.mdb", "alone-lock")
        .forEach(name -> TestCache.write(origin.resolve(name), 10, 1));
    byte[] bytes = importData(10);
    Runnable openLock =
        () -> first.files().open(cache.inode(first, "lock.mdb"), O_RDWR, CALLER).close();
    Runnable createLock =
        () ->
            first
                .files()
                .create(cache.top, Name.of("data-lock"), 0644, O_RDWR, CALLER)
                .file()
                .close();

    assertFails(Errno.EROFS, openLock);
    assertFails(Errno.EROFS, createLock);
    assertThat(cache.read(first, "lock.mdb")).hasSize(10);
    first.files().open(cache.inode(first, "alone-lock"), O_RDWR, CALLER).close();

    second.files().open(cache.inode(second, "data.mdb"), O_RDWR | O_TRUNC, CALLER).close();
    try (OpenFile file = openToWrite(second)) {
      flip(second, file, bytes, 0);
    }
    openLock.run();
    createLock.run();
  }

  private static LockRequest flock(long owner, Kind kind) {
    return new LockRequest(owner, true, kind, 0, Long.MAX_VALUE, CALLER.pid());
  }

  @Test
  void aRefreshNeitherFailsNorUndoesWhatProgramsRemoveMeanwhile() {
    TestCache.write(origin.resolve("d/data"), 10, 1);
    var _ = importData(10);
    InodeId directory = cache.inode(second, "d");
    TestCache.write(origin.resolve("d/later"), 10, 1);
    Runnable release =
        cluster.network.hold(call ->
            call.request().getOperation().getChangeCache().getDirectory() == directory.value());
    var refresh = cluster.inBackground(() -> cache.refresh(first));
    cluster.pass(Duration.ofMillis(500));

    second.files().unlink(directory, DATA);
    second.files().rmdir(cache.top, Name.of("d"));
    second.files().unlink(cache.top, DATA);
    release.run();

    assertThat(cluster.join(refresh).failed()).isZero();
    assertThat(cache.refresh(second).added()).isZero();
    assertFails(Errno.ENOENT, () -> cache.inode(first, "d"));
    assertFails(Errno.ENOENT, () -> cache.inode(first, "data"));
  }
}
