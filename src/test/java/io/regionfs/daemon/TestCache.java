package io.regionfs.daemon;

import static io.regionfs.daemon.ModelFile.CALLER;
import static io.regionfs.daemon.ModelFile.O_RDONLY;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.admin.CacheMessages;
import io.regionfs.daemon.InProcessCluster.Host;
import io.regionfs.data.TransferBuffer;
import io.regionfs.fs.OpenFile;
import io.regionfs.model.Errno;
import io.regionfs.model.FsException;
import io.regionfs.model.InodeId;
import io.regionfs.model.Name;
import io.regionfs.posix.Memory;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Random;

/** A cache of a directory, and what commands and programs do with it. */
final class TestCache {
  final Path origin;
  final InodeId top;

  /** Adds the cache, without its files. */
  TestCache(Host host, Path origin) {
    this(host, origin, 0755, false);
  }

  /**
   * @param mode of the directory before it becomes a cache
   */
  TestCache(Host host, Path origin, int mode, boolean share) {
    this.origin = origin;
    this.top = host.files().makeDirectory(InodeId.ROOT, Name.of("cache"), mode, CALLER).inode();
    host.files().sync();
    var unused =
        host.caches().add(new CacheMessages.Add(top.value(), origin.toString(), null, share));
  }

  @CanIgnoreReturnValue
  CacheMessages.Import refresh(Host host) throws InterruptedException {
    CacheMessages.Import state = host.caches().refresh(new CacheMessages.Refresh(top.value(), 0));
    while (!state.finished()) {
      Thread.sleep(2);
      state = host.caches().refresh(new CacheMessages.Refresh(top.value(), state.host()));
    }
    return state;
  }

  CacheMessages.Cache listed(Host host) {
    return host.caches().list().caches().get(0);
  }

  /** Writes random bytes into a file of the origin, in place if it exists. */
  @CanIgnoreReturnValue
  static byte[] write(Path file, int size, long seed) throws IOException {
    byte[] bytes = new byte[size];
    new Random(seed).nextBytes(bytes);
    Files.createDirectories(Objects.requireNonNull(file.getParent()));
    Files.write(file, bytes);
    return bytes;
  }

  InodeId inode(Host host, String path) {
    InodeId inode = top;
    for (String name : path.split("/", -1)) {
      inode = host.files().lookup(inode, Name.of(name)).inode();
    }
    return inode;
  }

  /** In octal; the path is empty for the top directory. */
  String mode(Host host, String path) {
    return Integer.toOctalString(
        host.files().attributes(path.isEmpty() ? top : inode(host, path)).mode());
  }

  /** Resolves the path once more if the file was replaced meanwhile, as the kernel does. */
  OpenFile open(Host host, String path) {
    try {
      return host.files().open(inode(host, path), O_RDONLY, CALLER);
    } catch (FsException e) {
      if (e.errno() != Errno.ENOENT) {
        throw e;
      }
      return host.files().open(inode(host, path), O_RDONLY, CALLER);
    }
  }

  byte[] read(Host host, String path) {
    try (OpenFile file = open(host, path)) {
      return read(host, file);
    }
  }

  static byte[] read(Host host, OpenFile file) {
    ByteArrayOutputStream found = new ByteArrayOutputStream();
    try (TransferBuffer buffer = host.files().newBuffer(ModelFile.REQUEST_BYTES)) {
      for (long at = 0; found.size() == at; at += ModelFile.REQUEST_BYTES) {
        file.read(
            at,
            ModelFile.REQUEST_BYTES,
            buffer,
            (address, count) -> {
              byte[] piece = new byte[count];
              Memory.get(address, piece, 0, count);
              found.writeBytes(piece);
            });
      }
    }
    return found.toByteArray();
  }
}
