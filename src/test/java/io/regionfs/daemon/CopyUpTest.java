package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDWR;
import static io.regionfs.daemon.ModelFile.O_TRUNC;
import static io.regionfs.daemon.ModelFiles.MIB;
import static io.regionfs.daemon.ModelFiles.assertFails;
import static io.regionfs.simulation.SimulatedCluster.SEED;
import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.admin.CacheMessages;
import io.regionfs.fs.LockRequest;
import io.regionfs.fs.LockRequest.Kind;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.AttributeChange;
import io.regionfs.model.Attributes;
import io.regionfs.model.Errno;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedCluster;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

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

  /** The first attempt copies the file, and has its path resolved again. */
  private void openToWrite(NodeHost host, InodeId original, int flags) {
    assertFails(Errno.ENOENT, () -> host.files().open(original, flags, CALLER).close());
    host.files().open(cache.inode(host, "data"), flags, CALLER).close();
  }

  private Attributes data(NodeHost host) {
    return host.files().lookup(cache.top, DATA);
  }

  @Test
  void hostsThatCopyAFileAtOnceAgreeOnOneCopy() {
    byte[] bytes = importData(3 * MIB);
    Attributes original = data(first);
    long inodes = first.files().statFs(InodeId.ROOT).inodes();

    cluster.inParallel(
        Stream.of(first, second, first, second)
            .<Runnable>map(host -> () -> openToWrite(host, original.inode(), O_RDWR))
            .toList());

    assertThat(data(first).inode()).isEqualTo(data(second).inode());
    assertThat(data(second).hasOrigin()).isFalse();
    assertThat(data(second).mtime()).isEqualTo(original.mtime());
    assertThat(data(second).mode()).isEqualTo(original.mode());
    assertThat(cache.read(second, "data")).isEqualTo(bytes);
    cluster.eventually(
        () -> assertThat(first.files().statFs(InodeId.ROOT).inodes()).isEqualTo(inodes));
  }

  @Test
  void aFileThatHasChangedAtTheOriginIsCopiedInItsNewVersion() {
    var _ = importData(1000);
    InodeId original = data(second).inode();
    byte[] later = TestCache.write(origin.resolve("data"), 2000, 2);

    openToWrite(second, original, O_RDWR);

    assertThat(cache.read(first, "data")).isEqualTo(later);
  }

  @Test
  void aCopyWithoutRoomLeavesTheOriginsFile() {
    byte[] bytes = importData(40 * MIB);

    assertFails(Errno.ENOSPC, () -> first.files().open(data(first).inode(), O_RDWR, CALLER));

    assertThat(data(second).hasOrigin()).isTrue();
    assertThat(cache.read(second, "data")).isEqualTo(bytes);
  }

  @Test
  void aHostThatIsLostDuringItsCopyLeavesTheOriginsFile() {
    byte[] bytes = importData(1000);
    InodeId original = data(second).inode();
    var _ = cluster.network.hold(call -> call.request().getOperation().hasCopyUp());
    var unusedOpen = cluster.inBackground(() -> second.files().open(original, O_RDWR, CALLER));
    cluster.pass(Duration.ofMillis(500));

    second.kill();
    cluster.awaitLeaseEnd(second);

    assertThat(data(first).inode()).isEqualTo(original);
    assertThat(cache.read(first, "data")).isEqualTo(bytes);
  }

  @Test
  void aHugeFileIsNeverCopiedButCanBeTruncated() throws IOException {
    try (var huge = new RandomAccessFile(origin.resolve("data").toFile(), "rw")) {
      huge.setLength(64L * MIB + 1);
    }
    cache.refresh(first);
    InodeId original = data(second).inode();

    assertFails(Errno.EROFS, () -> second.files().open(original, O_RDWR, CALLER));
    assertFails(Errno.EXDEV, () -> second.files().rename(cache.top, DATA, InodeId.ROOT, DATA, 0));
    openToWrite(second, original, O_RDWR | O_TRUNC);

    assertThat(data(first).size()).isZero();
    assertThat(cache.listed(first).loadedBytes()).isZero();
  }

  @Test
  void aModeThatAFileHasAlreadyCopiesNothing() {
    var _ = importData(1000);
    var same = new AttributeChange(data(first).mode(), null, null, null, null, null);

    first.files().setAttributes(data(first).inode(), same, CALLER);

    assertThat(data(second).hasOrigin()).isTrue();
  }

  @Test
  void aLockThroughADescriptorOfTheOriginalExcludesTheWritersOfItsCopy() {
    var _ = importData(0);
    try (OpenFile reader = cache.open(first, "data");
        OpenFile locker = cache.open(second, "data")) {
      reader.lock(flock(1, Kind.SHARED), false);
      assertThat(data(first).hasOrigin()).isTrue();
      assertFails(Errno.EAGAIN, () -> locker.lock(flock(2, Kind.EXCLUSIVE), false));
      reader.lock(flock(1, Kind.UNLOCK), false);
      locker.lock(flock(2, Kind.EXCLUSIVE), false);

      assertFails(Errno.EAGAIN, () -> reader.lock(flock(1, Kind.SHARED), false));
      try (OpenFile writer = first.files().open(data(first).inode(), O_RDWR, CALLER)) {
        assertFails(Errno.EAGAIN, () -> writer.lock(flock(3, Kind.EXCLUSIVE), false));
        locker.lock(flock(2, Kind.UNLOCK), false);
        writer.lock(flock(3, Kind.EXCLUSIVE), false);
      }
    }
  }

  @Test
  @SuppressWarnings("try") // the files only have to be open
  void anOpenOriginalKeepsItsLinkWhenItIsCopiedButNotWhenItIsRemoved() {
    TestCache.write(origin.resolve("removed"), 10, 1);
    var _ = importData(10);
    InodeId copied = data(first).inode();
    InodeId removed = cache.inode(first, "removed");
    try (OpenFile unusedCopied = cache.open(first, "data");
        OpenFile unusedRemoved = cache.open(first, "removed")) {
      openToWrite(second, copied, O_RDWR);
      second.files().unlink(cache.top, Name.of("removed"));

      var mode = new AttributeChange(0600, null, null, null, null, null);
      assertThat(first.files().attributes(copied).links()).isOne();
      assertThat(first.files().setAttributes(copied, mode, CALLER).links()).isOne();
      assertThat(first.files().attributes(removed).links()).isZero();
    }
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
