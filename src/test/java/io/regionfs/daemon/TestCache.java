package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.daemon.admin.CacheMessages;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.simulation.NodeHost;
import io.regionfs.simulation.SimulatedBucket;
import io.regionfs.simulation.SimulatedCluster;
import io.regionfs.testing.Twins;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** A cache of a directory, and what commands and programs do with it. */
final class TestCache {
  final Path origin;
  final InodeId top;
  private final SimulatedCluster cluster;

  /** Adds the cache, without its files. */
  TestCache(SimulatedCluster cluster, NodeHost host, Path origin) {
    this(cluster, host, origin, 0755, false);
  }

  /**
   * @param mode of the directory before it becomes a cache
   */
  TestCache(SimulatedCluster cluster, NodeHost host, Path origin, int mode, boolean share) {
    this(cluster, host, origin, mode, share, null);
  }

  /**
   * @param user with whose rights the origin is read; null: the user of this process
   */
  TestCache(
      SimulatedCluster cluster,
      NodeHost host,
      Path origin,
      int mode,
      boolean share,
      @Nullable Long user) {
    this.cluster = cluster;
    this.origin = origin;
    this.top = host.files().makeDirectory(InodeId.ROOT, Name.of("cache"), mode, CALLER).inode();
    host.files().sync();
    var _ =
        host.caches().add(new CacheMessages.Add(top.value(), origin.toString(), user, share, null));
  }

  /** Adds a cache of the cluster's bucket, without its files. */
  TestCache(SimulatedCluster cluster, NodeHost host) {
    this.cluster = cluster;
    this.origin = Path.of("");
    this.top = host.files().makeDirectory(InodeId.ROOT, Name.of("bucket"), 0755, CALLER).inode();
    host.files().sync();
    var _ =
        host.caches()
            .add(
                new CacheMessages.Add(
                    top.value(), "s3://data", null, true, SimulatedBucket.ACCESS));
  }

  @CanIgnoreReturnValue
  CacheMessages.Import refresh(NodeHost host) {
    CacheMessages.Import state = host.caches().refresh(new CacheMessages.Refresh(top.value(), 0));
    while (!state.finished()) {
      cluster.pass(Duration.ofMillis(10));
      state = host.caches().refresh(new CacheMessages.Refresh(top.value(), state.host()));
    }
    return state;
  }

  CacheMessages.Cache listed(NodeHost host) {
    return host.caches().list().caches().get(0);
  }

  /** Writes random bytes into a file of the origin, in place if it exists. */
  @CanIgnoreReturnValue
  static byte[] write(Path file, int size, long seed) {
    byte[] bytes = new byte[size];
    new Random(seed).nextBytes(bytes);
    try {
      Files.createDirectories(Objects.requireNonNull(file.getParent()));
      Instant before = Files.exists(file) ? Files.getLastModifiedTime(file).toInstant() : null;
      Files.write(file, bytes);
      if (before != null) {
        // A read waits in simulated time for the kernel's clock to tick, which is in vain.
        Files.setLastModifiedTime(file, FileTime.from(before.plusSeconds(1)));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes;
  }

  /**
   * Writes a file outside of the origin that has the size and times of this one, and differs only
   * in its middle. The file must be alone in a directory at the top of the origin.
   */
  static byte[] writeTwin(Path file) {
    try {
      byte[] bytes = Files.readAllBytes(file);
      bytes[bytes.length / 2]++;
      Files.createDirectories(twinDirectory(file));
      Twins.equalizeTimes(
          file, Files.write(twinDirectory(file).resolve(file.getFileName()), bytes));
      return bytes;
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** A rename of the file itself would change its ctime. */
  static void swapInTwin(Path file) {
    try {
      Files.delete(file);
      Files.move(twinDirectory(file), file.getParent(), StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private static Path twinDirectory(Path file) {
    Path directory = Objects.requireNonNull(file.getParent());
    return directory.resolve("../../twin-" + directory.getFileName()).normalize();
  }

  InodeId inode(NodeHost host, String path) {
    InodeId inode = top;
    for (String name : path.split("/", -1)) {
      inode = host.files().lookup(inode, Name.of(name)).inode();
    }
    return inode;
  }

  /** In octal; the path is empty for the top directory. */
  String mode(NodeHost host, String path) {
    return Integer.toOctalString(
        host.files().attributes(path.isEmpty() ? top : inode(host, path)).mode());
  }

  /** Resolves the path once more if the file was replaced meanwhile, as the kernel does. */
  OpenFile open(NodeHost host, String path) {
    try {
      return host.files().open(inode(host, path), O_RDONLY, CALLER);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return host.files().open(inode(host, path), O_RDONLY, CALLER);
    }
  }

  byte[] read(NodeHost host, String path) {
    try (OpenFile file = open(host, path)) {
      return read(host, file);
    }
  }

  static void write(NodeHost host, OpenFile file, long offset, byte value) {
    try (TransferBuffer buffer = host.files().newBuffer(1)) {
      RawMemory.putByte(buffer.address(), value);
      file.write(offset, buffer, 0, 1, false);
    }
  }

  static byte[] read(NodeHost host, OpenFile file) {
    ByteArrayOutputStream found = new ByteArrayOutputStream();
    try (TransferBuffer buffer = host.files().newBuffer(ModelFile.REQUEST_BYTES)) {
      for (long at = 0; found.size() == at; at += ModelFile.REQUEST_BYTES) {
        file.read(
            at,
            ModelFile.REQUEST_BYTES,
            buffer,
            (address, count) -> {
              byte[] piece = new byte[count];
              RawMemory.get(address, piece, 0, count);
              found.writeBytes(piece);
            });
      }
    }
    return found.toByteArray();
  }
}
