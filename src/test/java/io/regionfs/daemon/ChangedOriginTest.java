package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFiles.MIB;
import static java.nio.file.StandardOpenOption.APPEND;
import static java.nio.file.StandardOpenOption.WRITE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.fs.OpenFile;
import io.regionfs.simulation.NodeHost;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What open files and opens get after a change at the origin that leaves the old bytes alone. */
class ChangedOriginTest extends CacheHosts {
  private static final int LARGE = 5 * MIB;

  private final Path file;

  ChangedOriginTest(@TempDir Path directory) throws IOException {
    super(directory);
    file = origin.resolve("f0");
  }

  /** Changes nothing but the ctime. */
  private void chmod() throws IOException {
    Object before = Files.getAttribute(file, "unix:ctime");
    do { // until the clock of the kernel has ticked
      Files.setPosixFilePermissions(file, Files.getPosixFilePermissions(file));
    } while (Files.getAttribute(file, "unix:ctime").equals(before));
  }

  private void overwrite(long offset) throws IOException {
    try (FileChannel open = FileChannel.open(file, WRITE)) {
      open.write(ByteBuffer.wrap(new byte[100]), offset);
    }
  }

  private void append() {
    try {
      Files.writeString(file, "a further line\n", APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @ParameterizedTest
  @CsvSource({"5242880, false", "5242880, true", "300000, false", "300000, true"})
  void anOpenFileGoesOnOnEachHostAfterAChmodOrAnAppend(int size, boolean grows) throws IOException {
    byte[] bytes = write(1, size).get(0);
    TestCache cache = start(3, 16 * MIB);
    List<OpenFile> open = new ArrayList<>();
    for (NodeHost host : cluster.running()) { // only the keeper asks the origin for the bytes
      open.add(cache.open(host, "f0"));
      assertSame(TestCache.read(host, open.getLast()), bytes);
    }
    evictAll();
    chmod();
    if (grows) {
      append();
    }

    for (int i = 0; i < open.size(); i++) {
      assertSame(TestCache.read(host(i), open.get(i)), bytes);
      assertThat(host(i).cached().all())
          .as("tolerated bytes are not stored")
          .allMatch(copy -> copy.presentBytes() == 0);
    }
    open.forEach(OpenFile::close);
  }

  @ParameterizedTest
  @ValueSource(strings = {"head", "tail", "mtime", "inode", "shorter", "rewritten and longer"})
  void anOpenFileIsStaleAfterAnyOtherChange(String change) throws IOException {
    byte[] bytes = write(1, LARGE).get(0);
    TestCache cache = start(1, 16 * MIB);
    FileTime mtime = Files.getLastModifiedTime(file);
    try (OpenFile open = cache.open(host(0), "f0")) {
      switch (change) {
        case "head" -> overwrite(0);
        case "tail" -> overwrite(LARGE - 100);
        case "mtime" -> mtime = FileTime.fromMillis(0);
        case "inode" ->
            Files.move(
                Files.write(origin.resolve("next"), bytes), file, StandardCopyOption.ATOMIC_MOVE);
        case "shorter" -> Files.write(file, Arrays.copyOf(bytes, LARGE - 1));
        default -> TestCache.write(file, LARGE + 1, 7);
      }
      Files.setLastModifiedTime(file, mtime);
      chmod();

      assertStale(() -> read(host(0), open, 3 * MIB, MIB));
    }
  }

  @Test
  void toleratedBytesServeNoLaterOpen() throws IOException {
    write(1, LARGE);
    TestCache cache = start(1, 16 * MIB);
    InodeId old = cache.inode(host(0), "f0");
    try (OpenFile open = cache.open(host(0), "f0")) {
      chmod();
      assertThat(read(host(0), open, 3 * MIB, MIB)).hasSize(MIB);
      overwrite(3 * MIB);

      assertThatThrownBy(() -> host(0).files().open(old, 0, ModelFile.CALLER).close())
          .isInstanceOfSatisfying(
              FsException.class, e -> assertThat(e.errno()).isEqualTo(Errno.ENOENT));
      assertSame(cache.read(host(0), "f0"), Files.readAllBytes(file));
    }
  }

  @ParameterizedTest
  @ValueSource(ints = {1000, LARGE})
  void aFileThatGrowsAllTheTimeIsReadUpToItsLengthAtTheOpen(int size) throws IOException {
    write(1, size);
    TestCache cache = start(3, 16 * MIB);
    cluster.network.intercept((call, responder, next) -> {
      append();
      next.handle(call.request(), responder);
    });

    for (int i = 0; i < 6; i++) {
      cluster.pass(Duration.ofSeconds(3));
      evictAll(); // a whole copy would stand for the file until a refresh
      long before = Files.size(file);
      byte[] found = cache.read(host(i % 3), "f0");
      assertThat((long) found.length).isGreaterThanOrEqualTo(before);
      assertSame(found, Arrays.copyOf(Files.readAllBytes(file), found.length));
    }
  }

  @Test
  void aNewVersionThatIsRewrittenAtOnceIsNotTakenForAGrowingOne() {
    write(1, LARGE);
    TestCache cache = start(1, 16 * MIB);
    for (int i = 1; i <= 2; i++) {
      byte[] next = TestCache.write(file, LARGE + i, i);
      try (OpenFile open = cache.open(host(0), "f0")) {
        assertThat(open.stat().size()).isEqualTo(next.length);
      }
    }
  }
}
