package io.regionfs.memory.store;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.NodeId;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.base.threads.Environment;
import io.regionfs.base.threads.ManualEnvironment;
import io.regionfs.base.threads.SystemEnvironment;
import io.regionfs.memory.AnonymousBuffer;
import io.regionfs.memory.Region;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Random;

/** A lending host in a directory of its own on /dev/shm, which can be started again. */
@SuppressWarnings({"MustBeClosedChecker", "NullAway.Init"}) // closed in close()
public final class LentMemoryFixture implements AutoCloseable {
  public static final NodeId HOME = new NodeId(1);

  /** The fabric of these tests does not connect. */
  public static final InetSocketAddress SELF =
      new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);

  private static final int BUFFER_BYTES = 4 << 20;

  public final FakeFabric fabric = new FakeFabric();
  public final Path directory;
  public final AnonymousBuffer buffer = new AnonymousBuffer(BUFFER_BYTES);
  public LentMemory memory;
  private final LentMemoryOptions options;

  public LentMemoryFixture(long budgetBytes) throws IOException {
    this(budgetBytes, budgetBytes + (1 << 20), 1 << 10, 1 << 10);
  }

  public LentMemoryFixture(long budgetBytes, long pinBudgetBytes, int maxExposures, int maxMappings)
      throws IOException {
    directory = newDirectory();
    options = TestMemory.options(directory, budgetBytes, pinBudgetBytes, maxExposures, maxMappings);
    memory =
        LentMemory.open(SystemEnvironment.ofProcess(), options, fabric, SELF, AnonymousBuffer::new);
  }

  /** The work of its timers is done when {@link ManualEnvironment#pass} returns. */
  static ManualEnvironment withoutThreads() {
    return new ManualEnvironment() {
      @Override
      public void execute(Runnable task) {
        task.run();
      }
    };
  }

  public static Path newDirectory() throws IOException {
    return Files.createTempDirectory(Path.of("/dev/shm"), "regionfs-test-");
  }

  public static void delete(Path directory) throws IOException {
    assertThat(MemoryDirectory.delete(directory)).isTrue();
    assertThat(directory).doesNotExist();
  }

  public void restart() throws IOException {
    restart(memory.environment());
  }

  public void restart(Environment environment) throws IOException {
    memory.close();
    memory = LentMemory.open(environment, options, fabric, SELF, AnonymousBuffer::new);
  }

  public Region open(long inode) {
    return memory.open(new InodeId(inode), HOME, true);
  }

  public static byte[] pattern(int length, long seed) {
    byte[] data = new byte[length];
    new Random(seed).nextBytes(data);
    return data;
  }

  public void write(Region region, long offset, byte[] data) {
    RawMemory.put(buffer.address(), data, 0, data.length);
    region.write(offset, buffer, 0, data.length);
  }

  public byte[] read(Region region, long offset, int length) {
    byte[][] result = new byte[1][];
    region.read(
        offset,
        length,
        buffer,
        (address, count) -> {
          result[0] = new byte[count];
          RawMemory.get(address, result[0], 0, count);
        });
    return result[0];
  }

  /** What the file of a region really takes of the tmpfs. */
  public long bytesOnTmpfs(long inode) throws IOException, InterruptedException {
    Path file = directory.resolve("%016x".formatted(inode));
    Process stat =
        new ProcessBuilder("stat", "-c", "%b", file.toString()).redirectErrorStream(true).start();
    String blocks = new String(stat.getInputStream().readAllBytes(), StandardCharsets.UTF_8).trim();
    assertThat(stat.waitFor()).as(blocks).isZero();
    return Long.parseLong(blocks) * 512;
  }

  @Override
  public void close() throws IOException {
    memory.close();
    buffer.close();
    delete(directory);
    assertThat(fabric.registrations()).isZero();
  }
}
