package io.regionfs.daemon.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.mounts.OwnTmpfs;
import io.regionfs.daemon.options.HugePageUse;
import io.regionfs.daemon.options.MountFlags;
import io.regionfs.daemon.options.NodeOptions;
import io.regionfs.daemon.options.SecretChoice;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.store.LentMemoryOptions;
import io.regionfs.memory.store.TestMemory;
import io.regionfs.memory.store.files.MemoryDirectory;
import io.regionfs.net.verbs.disni.FabricRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The bytes of a stopped node come back after a restart of the host, and old ones never do. */
class MemoryImageStoreTest {
  private static final String CLUSTER = "cluster";
  private static final String REGION = "0000000000000005";

  @TempDir private Path directory = Path.of("");
  private Path shm = Path.of("");
  private Path disk = Path.of("");
  private Path state = Path.of("");
  private Path cluster = Path.of("");
  private long memoryBytes;

  @BeforeEach
  void make() throws IOException {
    shm = Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-test-");
    disk = directory.resolve("disk");
    state = DefaultDirectories.makePrivate(directory.resolve("state"));
    cluster = LentDirectory.base(options(disk)).resolve(CLUSTER);
  }

  @AfterEach
  void remove() throws IOException {
    restartHost();
    Files.delete(shm);
  }

  /** Takes away what is in memory. */
  private void restartHost() throws IOException {
    Path base = LentDirectory.base(options(disk));
    MemoryDirectory.deleteOthers(base, "");
    Files.deleteIfExists(base);
  }

  private NodeOptions options(@Nullable Path keepOnDisk) {
    return new NodeOptions(
        Path.of("/mnt/a"),
        List.of(new InetSocketAddress(InetAddress.getLoopbackAddress(), 7470)),
        null,
        memoryBytes,
        shm,
        HugePageUse.AUTO,
        state,
        keepOnDisk,
        null,
        null,
        FabricRequest.auto(),
        SecretChoice.UNSAID,
        null,
        null,
        MountFlags.parse(List.of("nopassthrough")));
  }

  /** A start, as far as the copy is concerned. */
  private MemoryImageStore open(@Nullable Path keepOnDisk) throws Exception {
    NodeOptions options = options(keepOnDisk);
    NodeState node = NodeState.open(options, LentDirectory.base(options));
    return MemoryImageStore.open(options, node, new RunningMounts(directory.resolve("run")));
  }

  private void serve(MemoryImageStore copy, String text) throws IOException {
    LentMemoryOptions lent = TestMemory.options(cluster, 1 << 20, 1 << 20, 2, 1);
    copy.memoryChanges(lent, CLUSTER);
    Files.createDirectories(cluster);
    Files.writeString(cluster.resolve("lock"), "");
    ByteBuffer slot = ByteBuffer.allocate(SlotLayout.BYTES).order(ByteOrder.LITTLE_ENDIAN);
    slot.putLong(SlotLayout.INODE, 5).putLong(SlotLayout.ALLOCATED, text.length());
    Files.write(cluster.resolve("slots"), slot.array());
    Files.writeString(cluster.resolve(REGION), text);
  }

  /** A whole life of a node that is stopped in order. */
  private void run(@Nullable Path keepOnDisk, String text) throws Exception {
    try (MemoryImageStore copy = open(keepOnDisk)) {
      serve(copy, text);
    }
  }

  private void assertFileHas(String text) {
    assertThat(cluster.resolve(REGION)).hasContent(text);
  }

  @Test
  void theBytesComeBackAfterARestartOfTheHost() throws Exception {
    run(disk, "first");
    assertFileHas("first"); // the memory stays, for a restart of the process
    assertThat(MemoryImageStore.text(state)).contains(disk.toString());
    for (int i = 0; i < 2; i++) { // the second start finds that the first has not used it
      restartHost();
      assertThat(open(disk).hasFailed()).isFalse();
      assertFileHas("first");
    }
    run(disk, "second");
    restartHost();
    assertThat(open(disk).remark()).isEmpty();
    assertFileHas("second");
  }

  @Test
  void whatIsStillInMemoryIsNewer() throws Exception {
    run(disk, "first");
    Files.writeString(cluster.resolve(REGION), "newer");
    assertThat(open(disk).hasFailed()).isFalse();
    assertFileHas("newer");
  }

  @Test
  void aUsedCopyIsNeverUsedAgain() throws Exception {
    run(disk, "first");
    Path file = disk.resolve("regionfs-memory");
    byte[] old = Files.readAllBytes(file);
    serve(open(disk), "lost in a crash");
    assertThat(file).doesNotExist();
    restartHost();
    Files.write(file, old);
    assertThat(open(disk).hasFailed()).isFalse();
    assertThat(cluster).doesNotExist();
  }

  @Test
  void aStartWithoutTheOptionMakesTheCopyOld() throws Exception {
    run(disk, "first");
    run(null, "second");
    restartHost();
    assertThat(open(disk).hasFailed()).isFalse();
    assertThat(cluster).doesNotExist();
  }

  @Test
  void aCopyThatIsNeededIsMissed() throws Exception {
    run(disk, "first");
    restartHost();
    assertThatThrownBy(() -> open(null)).hasMessageContaining("--keep-on-disk " + disk);
    Path away = Files.move(disk, directory.resolve("away"));
    assertThatThrownBy(() -> open(disk)).hasMessageContainingAll("is missing", "is its disk mount");
    assertThat(disk).doesNotExist();
    assertThat(open(away).hasFailed()).isFalse();
    assertFileHas("first");
  }

  @Test
  void aDamagedCopyIsRefusedAndCanBeGivenUp() throws Exception {
    run(disk, "first");
    restartHost();
    Path file = disk.resolve("regionfs-memory");
    byte[] bytes = Files.readAllBytes(file);
    bytes[bytes.length - 30]++;
    Files.write(file, bytes);
    assertThatThrownBy(() -> open(disk)).hasMessageContainingAll("is damaged", "rm -f " + file);
    assertThat(cluster.getParent()).doesNotExist();
    Files.delete(file);
    Files.delete(state.resolve(MemoryImageNote.FILE));
    assertThat(open(disk).hasFailed()).isFalse();
  }

  @Test
  void anUnfinishedStartBeginsAgain() throws Exception {
    run(disk, "first");
    Files.writeString(cluster.resolve(REGION), "par");
    Files.move(cluster.resolve("slots"), cluster.resolve("slots.new"));
    assertThat(open(disk).hasFailed()).isFalse();
    assertFileHas("first");
  }

  /** Makes it so as if the last step of writing had not been done. */
  private void crashBeforeTheEnd() throws IOException {
    Files.move(
        disk.resolve("regionfs-memory"),
        disk.resolve("regionfs-memory.new"),
        StandardCopyOption.REPLACE_EXISTING);
  }

  @Test
  void aNodeWhoseFilesAreDiscardedDoesNotWriteThem() throws Exception {
    MemoryImageStore copy = open(disk);
    serve(copy, "first");
    MemoryImageStore.unwanted(state);
    copy.close();
    assertThat(copy.hasFailed()).isFalse();
    assertThat(disk.resolve("regionfs-memory")).doesNotExist();
    assertThat(MemoryImageStore.text(state)).isEmpty();
  }

  @Test
  void anUnfinishedCopyIsNone() throws Exception {
    run(disk, "first");
    crashBeforeTheEnd();
    restartHost();
    assertThat(open(disk).hasFailed()).isFalse();
    assertThat(open(disk).hasFailed()).as("nor is it missed later").isFalse();
    assertThat(cluster).doesNotExist();
  }

  @Test
  void anUnfinishedCopyIsNotMissedAfterAStartThatFailed() throws Exception {
    run(disk, "first");
    crashBeforeTheEnd();
    assertThat(open(disk).hasFailed()).isFalse(); // and does not get as far as to serve
    restartHost();
    assertThat(open(disk).hasFailed()).isFalse();
    assertThat(cluster).doesNotExist();
  }

  @Test
  void anotherNodesCopyIsLeftAlone() throws Exception {
    run(disk, "first");
    Path first = state;
    state = DefaultDirectories.makePrivate(directory.resolve("other"));
    assertThatThrownBy(() -> open(disk))
        .hasMessageContainingAll("another mount", first.toString(), "another --keep-on-disk");
    assertThat(disk.resolve("regionfs-memory")).exists();
    Files.writeString(disk.resolve("regionfs-memory"), "somebody's");
    assertThatThrownBy(() -> open(disk)).hasMessageContaining("is no copy of RegionFS's");
    assertThat(disk.resolve("regionfs-memory")).hasContent("somebody's");
    state = first;
  }

  @Test
  void lessMemoryThanWasKeptIsRefused() throws Exception {
    run(disk, "x".repeat(3 << 20));
    restartHost();
    memoryBytes = 2 << 20;
    assertThatThrownBy(() -> open(disk)).hasMessageContainingAll("2.0 MiB", "--memory 3M or more");
    assertThat(cluster.getParent()).doesNotExist();
    memoryBytes = 3 << 20;
    assertThat(open(disk).hasFailed()).isFalse();
    assertFileHas("x".repeat(3 << 20));
  }

  @Test
  void aFullDiskIsReported() throws Exception {
    assumeTrue(LibC.INSTANCE.getuid() == 0, "only root may mount");
    OwnTmpfs.mount(disk, 2 << 20, "never");
    try {
      MemoryImageStore copy = open(disk);
      assertThat(copy.remark()).contains("is on a tmpfs");
      serve(copy, "x".repeat(3 << 20));
      copy.close();
      assertThat(copy.hasFailed()).isTrue();
      assertThat(LongWork.in(state).failed()).isTrue();
      assertThat(LongWork.in(state).text())
          .contains("NOT in " + disk, "3.0 MiB", "2.0 MiB are free", cluster.toString());
      assertThat(MemoryImageStore.text(state)).isEmpty();
      assertThat(open(disk).hasFailed()).isFalse();
      assertFileHas("x".repeat(3 << 20));
    } finally {
      OwnTmpfs.discard(disk);
    }
  }

  @Test
  void discardingTakesTheCopyToo() throws Exception {
    run(disk, "first");
    Path other = Files.writeString(disk.resolve("notes"), "x");
    assertThat(Discarding.of(state, cluster.getParent()).text()).contains("copy in " + disk);
    assertThat(disk).isDirectoryContaining(other::equals);
    assertThat(disk.resolve("regionfs-memory")).doesNotExist();
    assertThat(state.resolve(MemoryImageNote.FILE)).doesNotExist();
  }
}
