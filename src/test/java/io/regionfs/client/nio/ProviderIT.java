package io.regionfs.client.nio;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.Region;
import io.regionfs.RegionBuffer;
import io.regionfs.testing.cluster.ClusterFixture;
import io.regionfs.testing.cluster.JsonFields;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.FileSystem;
import java.nio.file.FileSystemException;
import java.nio.file.FileSystemNotFoundException;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The provider of {@code regionfs://} beside a mount: the same contracts as in one process. */
@Timeout(value = 5, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings({"try", "NullAway.Init"}) // the fixture may be interrupted; set by JUnit
@Tag("full")
class ProviderIT
    implements PathContract,
        ChannelContract,
        AsynchronousContract,
        LockContract,
        TreeContract,
        AttributesContract,
        WatchContract,
        ProgramsContract {
  private static ClusterFixture mounts;
  private static Path mount;
  private static FileSystem cluster;

  private Path directory;

  @BeforeAll
  static void join() throws Exception {
    mounts = new ClusterFixture();
    mount = mounts.newMountPoint("host");
    mounts.mount(mount).succeeded();
    Object service = JsonFields.map(mounts.status(mount), "node").get("rpcAddress");
    cluster =
        FileSystems.newFileSystem(
            URI.create("regionfs://" + service), Map.of("secretFile", mounts.secret()));
  }

  @AfterAll
  static void leave() throws Exception {
    try (ClusterFixture all = mounts) {
      cluster.close();
      mounts.end(mount);
    }
  }

  @BeforeEach
  void makeDirectory() throws Exception {
    directory = Files.createTempDirectory(cluster.getPath("/"), "test");
  }

  @Override
  public Path directory() {
    return directory;
  }

  @Test
  void theMountHasTheSameFilesAndLocks() throws Exception {
    Path here = Files.writeString(directory.resolve("file"), "from the program");
    Path there = mount.resolve(directory.getFileName().toString()).resolve("file");
    assertThat(there).hasContent("from the program");
    Files.writeString(there, "from the mount");
    assertThat(here).hasContent("from the mount");
    try (FileChannel program = FileChannel.open(here, StandardOpenOption.WRITE);
        FileChannel host = FileChannel.open(there, StandardOpenOption.WRITE);
        FileLock lock = program.lock()) {
      assertThat(lock.isValid()).isTrue();
      assertThat(host.tryLock()).isNull();
    }
  }

  @Test
  void aFileThatTheMountPublishesAgainAndAgainIsRead() throws Exception {
    Path own = Files.createDirectory(mount.resolve("published"));
    Path current = Files.writeString(own.resolve("current"), "version");
    FutureTask<String> reads =
        new FutureTask<>(() -> {
          StringBuilder all = new StringBuilder();
          for (int i = 0; i < 20; i++) {
            all.append(Files.readString(cluster.getPath("/published/current")));
          }
          return all.toString();
        });
    for (int i = 0; !reads.isDone(); i++) {
      assertThat(i).as("versions that have passed the reader").isLessThan(10_000);
      Files.move(
          Files.writeString(own.resolve("next"), "version"),
          current,
          StandardCopyOption.ATOMIC_MOVE);
      if (i == 50) {
        new Thread(reads, "reads").start();
      }
    }
    assertThat(reads.get()).isEqualTo("version".repeat(20));
  }

  @Test
  void aFileIsMemory() throws Exception {
    Path file = directory.resolve("memory");
    try (Region region = Region.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
        RegionBuffer buffer = region.register(ByteBuffer.allocateDirect(8))) {
      region.resize(100);
      buffer.bytes().put(0, (byte) 'x');
      region.write(99, buffer, 0, 1);
    }
    assertThat(Files.readString(file)).isEqualTo("\0".repeat(99) + "x");
    assertThatThrownBy(() -> Region.open(directory).close())
        .isInstanceOf(FileSystemException.class)
        .hasMessageContaining("Is a directory");
  }

  @Test
  void aUriIsEnough() {
    assertThat(Path.of(directory.toUri())).isEqualTo(directory).isDirectory();
    assertThatThrownBy(() -> Path.of(URI.create("regionfs://127.0.0.1:0/file")))
        .isInstanceOf(FileSystemNotFoundException.class)
        .hasMessageContaining("FileSystems.newFileSystem");
  }
}
