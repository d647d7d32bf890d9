package io.regionfs.client.nio;

import static java.nio.file.StandardCopyOption.ATOMIC_MOVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.AsynchronousCloseException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.channels.FileLockInterruptionException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.AtomicMoveNotSupportedException;
import java.nio.file.ClosedFileSystemException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemNotFoundException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What only a filesystem of several hosts has. */
class ClusterFileSystemTest {
  private static final int DEADLINE_SECONDS = 60;

  private final TestCluster cluster = new TestCluster();
  private final ClusterFileSystem one = cluster.on(1);
  private final ClusterFileSystem two = cluster.on(2);
  private final ExecutorService others = Executors.newCachedThreadPool();

  ClusterFileSystemTest() throws IOException {}

  @AfterEach
  void close() throws IOException {
    others.shutdownNow();
    cluster.close();
    assertThat(cluster.regions.handles).hasValue(0);
    assertThat(cluster.regions.buffers).hasValue(0);
  }

  @Test
  void aSealedFileIsReadAndReplacedButNotWritten() throws IOException {
    Path file = Files.writeString(one.getPath("/file"), "1");
    Files.setAttribute(file, "user:regionfs.sealed", ByteBuffer.wrap(new byte[] {'1'}));
    for (Path path : List.of(file, two.getPath("/file"))) {
      assertThatThrownBy(() -> Files.writeString(path, "2"))
          .isInstanceOf(FileSystemException.class)
          .hasMessageContaining("the file is sealed");
      assertThat(path).hasContent("1");
    }
    Files.move(Files.writeString(one.getPath("/new"), "3"), file, StandardCopyOption.ATOMIC_MOVE);
    assertThat(two.getPath("/file")).hasContent("3");
  }

  @Test
  void whatOneHostDoesTheOtherSeesAtOnce() throws IOException {
    Path here = Files.writeString(one.getPath("/file"), "1");
    Path there = two.getPath("/file");
    assertThat(there).hasContent("1");
    try (FileChannel writer = FileChannel.open(here, StandardOpenOption.APPEND);
        FileChannel reader = FileChannel.open(there)) {
      writer.write(ByteBuffer.wrap(new byte[] {'2'}));
      assertThat(reader.size()).isEqualTo(2);
      assertThat(reader.read(ByteBuffer.allocate(5))).isEqualTo(2);
    }
    Files.move(there, two.getPath("/moved"));
    assertThat(here).doesNotExist();
  }

  @Test
  void whatCannotBeRenamedIntoAQuotaIsCopiedAndDeleted() throws IOException {
    cluster.limit(Files.createDirectory(one.getPath("/limited")), 10);
    Path file = Files.writeString(one.getPath("/file"), "new");
    Path link = Files.createLink(one.getPath("/link"), file);
    Path target = Files.writeString(one.getPath("/limited/file"), "old");
    assertThatThrownBy(() -> Files.move(file, target, ATOMIC_MOVE))
        .isInstanceOf(AtomicMoveNotSupportedException.class);
    assertThatThrownBy(() -> Files.move(file, target))
        .isInstanceOf(FileAlreadyExistsException.class);
    assertThat(target).hasContent("old");
    Files.move(file, target, StandardCopyOption.REPLACE_EXISTING);
    assertThat(file).doesNotExist();
    assertThat(target).hasContent("new");
    assertThat(link).hasContent("new");
  }

  @Test
  void aFileIsCreatedByOneHostOnly() throws Exception {
    for (int round = 0; round < 50; round++) {
      String name = "/new" + round;
      Future<Boolean> first = others.submit(() -> creates(one.getPath(name)));
      Future<Boolean> second = others.submit(() -> creates(two.getPath(name)));
      assertThat(first.get(DEADLINE_SECONDS, TimeUnit.SECONDS))
          .isNotEqualTo(second.get(DEADLINE_SECONDS, TimeUnit.SECONDS));
    }
  }

  private static boolean creates(Path file) throws IOException {
    try {
      Files.createFile(file);
      return true;
    } catch (FileAlreadyExistsException e) {
      return false;
    }
  }

  /** A program that replaces a file by renaming expects that others always find one of both. */
  @Test
  void aFileThatIsReplacedIsNeverMissing() throws Exception {
    Path target = Files.writeString(one.getPath("/config"), "old");
    AtomicInteger left = new AtomicInteger(300);
    Future<?> replacing =
        others.submit(() -> {
          while (left.decrementAndGet() > 0) {
            Path next = Files.writeString(one.getPath("/next"), "new");
            Files.move(next, target, StandardCopyOption.ATOMIC_MOVE);
          }
          return null;
        });
    while (left.get() > 0) {
      assertThat(Files.readString(two.getPath("/config"))).isIn("old", "new");
      assertThat(Files.size(two.getPath("/config"))).isEqualTo(3);
    }
    replacing.get(DEADLINE_SECONDS, TimeUnit.SECONDS);
  }

  @Test
  void appendsOfTwoHostsStayWhole() throws Exception {
    Path file = Files.createFile(one.getPath("/log"));
    Future<?> other = others.submit(() -> append(two.getPath("/log"), "bbbb\n"));
    append(file, "aaaa\n");
    other.get(DEADLINE_SECONDS, TimeUnit.SECONDS);
    assertThat(Files.readAllLines(file)).hasSize(400).containsOnly("aaaa", "bbbb");
  }

  private static Void append(Path file, String line) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.APPEND)) {
      ByteBuffer[] parts = {
        ByteBuffer.wrap(line.substring(0, 2).getBytes(StandardCharsets.UTF_8)),
        ByteBuffer.wrap(line.substring(2).getBytes(StandardCharsets.UTF_8))
      };
      for (int i = 0; i < 200; i++) {
        parts[0].rewind();
        parts[1].rewind();
        channel.write(parts);
      }
    }
    return null;
  }

  @Test
  void aLockHoldsForAllHosts() throws Exception {
    Path file = Files.createFile(one.getPath("/file"));
    try (FileChannel here = FileChannel.open(file, StandardOpenOption.WRITE);
        FileChannel there = FileChannel.open(two.getPath("/file"), StandardOpenOption.WRITE)) {
      FileLock held = here.lock();
      assertThat(there.tryLock()).isNull();
      Future<FileLock> waiting = others.submit(() -> there.lock());
      held.release();
      assertThat(waiting.get(DEADLINE_SECONDS, TimeUnit.SECONDS).isValid()).isTrue();
      assertThat(here.tryLock()).isNull();
    }
  }

  @Test
  void closingAChannelEndsItsWaitForALock() throws Exception {
    Path file = Files.createFile(one.getPath("/file"));
    FileChannel there = FileChannel.open(two.getPath("/file"), StandardOpenOption.WRITE);
    try (FileChannel here = FileChannel.open(file, StandardOpenOption.WRITE)) {
      FileLock held = here.lock();
      Future<Boolean> waiting =
          others.submit(() -> {
            assertThatThrownBy(there::lock).isInstanceOf(AsynchronousCloseException.class);
            return Thread.currentThread().isInterrupted();
          });
      Polling.await(() -> !two.locks().isEmpty());
      there.close();
      assertThat(waiting.get(DEADLINE_SECONDS, TimeUnit.SECONDS)).isFalse();
      assertThat(held.isValid()).isTrue();
    }
  }

  @Test
  void anInterruptEndsAWaitForALockAndClosesTheChannel() throws Exception {
    Path file = Files.createFile(one.getPath("/file"));
    try (FileChannel here = FileChannel.open(file, StandardOpenOption.WRITE);
        FileChannel there = FileChannel.open(two.getPath("/file"), StandardOpenOption.WRITE)) {
      var _ = here.lock();
      CompletableFuture<Thread> waiter = new CompletableFuture<>();
      Future<Boolean> waiting =
          others.submit(() -> {
            waiter.complete(Thread.currentThread());
            assertThatThrownBy(there::lock).isInstanceOf(FileLockInterruptionException.class);
            return Thread.interrupted();
          });
      Polling.await(() -> !two.locks().isEmpty());
      waiter.get().interrupt();
      assertThat(waiting.get(DEADLINE_SECONDS, TimeUnit.SECONDS)).isTrue();
      assertThat(there.isOpen()).isFalse();
    }
  }

  @Test
  void aDirectoryIsWatchedForAllHosts() throws Exception {
    Path watched = Files.createDirectory(one.getPath("/watched"));
    try (WatchService service = one.newWatchService()) {
      watched.register(service, StandardWatchEventKinds.ENTRY_CREATE);
      Files.createFile(two.getPath("/watched/new"));
      assertThat(WatchContract.next(service).context()).hasToString("new");
      Set<String> names = new HashSet<>();
      for (int i = 0; i < 700; i++) {
        Files.createFile(two.getPath("/watched/more" + i));
      }
      while (names.size() < 700 && !names.contains("null")) { // null: OVERFLOW
        WatchKey key = service.take();
        key.pollEvents().forEach(event -> names.add(String.valueOf(event.context())));
        assertThat(key.reset()).isTrue();
      }
    }
  }

  @Test
  void aRemovedDirectoryIsWatchedNoMore() throws Exception {
    Path watched = Files.createDirectory(one.getPath("/watched"));
    try (WatchService service = one.newWatchService()) {
      watched.register(service, StandardWatchEventKinds.ENTRY_CREATE);
      Files.delete(two.getPath("/watched"));
      WatchKey key = service.take();
      assertThat(key.pollEvents()).isEmpty();
      assertThat(key.reset()).isFalse();
    }
  }

  @Test
  void permissionsHold() throws IOException {
    Files.setPosixFilePermissions(
        Files.createDirectory(one.getPath("/open")), PosixFilePermissions.fromString("rwxrwxrwx"));
    Path closed = Files.createDirectory(one.getPath("/closed"));
    Files.writeString(closed.resolve("file"), "secret");
    Files.setPosixFilePermissions(closed, PosixFilePermissions.fromString("rwx------"));
    Path readable = Files.writeString(one.getPath("/readable"), "x");
    ClusterFileSystem user = cluster.as(2, 1000);
    Path own = Files.writeString(user.getPath("/open/own"), "mine");
    assertThat((int) Files.getAttribute(own, "unix:uid")).isEqualTo(1000);
    assertThat(user.getPath(readable.toString())).hasContent("x");
    assertThat(Files.isWritable(user.getPath("/readable"))).isFalse();
    assertThatThrownBy(() -> Files.readString(user.getPath("/closed/file")))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> Files.newDirectoryStream(user.getPath("/closed")))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> Files.writeString(user.getPath("/readable"), "y"))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> Files.createFile(user.getPath("/new")))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() -> Files.delete(user.getPath("/readable")))
        .isInstanceOf(AccessDeniedException.class);
    assertThatThrownBy(() ->
            Files.setPosixFilePermissions(
                user.getPath("/readable"), PosixFilePermissions.fromString("rwxrwxrwx")))
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("Operation not permitted");
  }

  @Test
  @SuppressWarnings("StreamResourceLeak") // closed by the filesystem
  void closingTheFileSystemClosesWhatIsOpen() throws IOException {
    Path file = Files.writeString(one.getPath("/file"), "x");
    FileChannel channel = FileChannel.open(file);
    DirectoryStream<Path> stream = Files.newDirectoryStream(one.getPath("/"));
    one.close();
    one.close();
    assertThat(one.isOpen()).isFalse();
    assertThat(channel.isOpen()).isFalse();
    assertThatThrownBy(stream::iterator).isInstanceOf(IllegalStateException.class);
    assertThatThrownBy(() -> Files.size(file)).isInstanceOf(ClosedFileSystemException.class);
    assertThatThrownBy(() -> Files.readString(file)).isInstanceOf(ClosedFileSystemException.class);
    assertThat(two.getPath("/file")).hasContent("x");
  }

  @Test
  void aClusterIsOpenOnce() throws IOException {
    ClusterFileSystem joined = cluster.joined();
    ClusterFileSystemProvider provider = joined.provider();
    URI uri = URI.create("regionfs://ALPHA:7470/dir/file");
    assertThat(provider.getFileSystem(uri)).isSameAs(joined);
    assertThat(provider.getPath(uri)).isEqualTo(joined.getPath("/dir/file"));
    assertThat(joined.getPath("/a b").toUri()).hasToString("regionfs://alpha:7470/a%20b");
    assertThatThrownBy(() -> provider.newFileSystem(uri, Map.of()))
        .isInstanceOf(FileSystemAlreadyExistsException.class);
    joined.close();
    assertThatThrownBy(() -> provider.getFileSystem(uri))
        .isInstanceOf(FileSystemNotFoundException.class)
        .hasMessageContaining("FileSystems.newFileSystem");
  }

  @Test
  void filesMoveBetweenClusters() throws IOException {
    try (TestCluster second = new TestCluster(cluster)) {
      Path file = Files.writeString(one.getPath("/file"), "far");
      Path far = second.on(1).getPath("/far");
      Files.copy(file, far);
      assertThat(far).hasContent("far");
      Files.move(file, far, StandardCopyOption.REPLACE_EXISTING);
      assertThat(far).hasContent("far");
      assertThat(file).doesNotExist();
      assertThatThrownBy(
              () -> Files.move(far, one.getPath("/back"), StandardCopyOption.ATOMIC_MOVE))
          .isInstanceOf(FileSystemException.class)
          .hasMessageContaining("different clusters");
    }
  }

  @Test
  void aFileIsNotReplacedByItselfThroughAnotherAddress() throws IOException {
    Path file = Files.writeString(one.getPath("/file"), "kept");
    Files.copy(file, two.getPath("/file"), StandardCopyOption.REPLACE_EXISTING);
    Files.move(file, two.getPath("/file"), StandardCopyOption.REPLACE_EXISTING);
    assertThat(file).hasContent("kept");
  }

  @Test
  void aSourceThatCannotBeReadLeavesTheTarget() throws IOException {
    Files.setAttribute(one.getPath("/"), "unix:mode", 0777);
    Files.setAttribute(Files.writeString(one.getPath("/closed"), "x"), "unix:mode", 0);
    ClusterFileSystem user = cluster.as(2, 54_321);
    Path target = Files.writeString(user.getPath("/target"), "kept");
    assertThatThrownBy(
            () -> Files.copy(user.getPath("/closed"), target, StandardCopyOption.REPLACE_EXISTING))
        .isInstanceOf(AccessDeniedException.class);
    assertThat(target).hasContent("kept");
  }

  @Test
  void ofTwoCopiesToOneNameTheLoserLeavesTheWinnersFile() throws Exception {
    Path file = Files.writeString(one.getPath("/file"), "x");
    for (int round = 0; round < 50; round++) {
      Path target = one.getPath("/copy" + round);
      CyclicBarrier start = new CyclicBarrier(2);
      Callable<Path> copy =
          () -> {
            start.await();
            return Files.copy(file, target);
          };
      var _ = others.invokeAll(List.of(copy, copy));
      assertThat(target).hasContent("x");
    }
  }

  @Test
  void aCopyThatFailsRemovesOnlyItsOwnFile() throws IOException {
    Path file = Files.writeString(one.getPath("/file"), "x");
    Path other = Files.writeString(two.getPath("/other"), "kept");
    Path target = one.getPath("/target");
    cluster.regions.whileWritten =
        () -> {
          throw new FsException(Errno.EDQUOT, "by the test");
        };
    assertThatThrownBy(() -> Files.copy(file, target)).hasMessageContaining("by the test");
    assertThat(target).doesNotExist();
    cluster.regions.whileWritten =
        () -> {
          assertThatCode(() -> Files.move(other, two.getPath("/target"), ATOMIC_MOVE))
              .doesNotThrowAnyException();
          throw new FsException(Errno.EDQUOT, "by the test");
        };
    assertThatThrownBy(() -> Files.copy(file, target)).hasMessageContaining("by the test");
    assertThat(target).hasContent("kept");
  }

  @Test
  void namesKeepTheirBytes() throws IOException {
    byte[] latin = {'/', (byte) 0xe4};
    Path odd = ClusterPath.parse(one, latin);
    Files.writeString(odd, "x");
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(one.getPath("/"))) {
      Path listed = entries.iterator().next();
      assertThat(listed).isEqualTo(odd).hasContent("x");
      assertThat(listed.toUri()).hasToString("regionfs://alpha:7470/%E4");
    }
  }
}
