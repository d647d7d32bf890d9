package io.regionfs.fs;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.AttributeChange.TimeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.memory.TransferBuffer;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** A file system with strings for bytes and names in the root directory, for tests. */
public final class Files {
  static final int O_RDONLY = 0;
  public static final int O_WRONLY = OpenFlags.O_WRONLY;
  public static final int O_RDWR = OpenFlags.O_RDWR;
  public static final int O_TRUNC = OpenFlags.O_TRUNC;
  public static final Caller CALLER = new Caller(1000, 100, 42);

  final FileSystem fs;

  public Files(FileSystem fs) {
    this.fs = fs;
  }

  /** An empty file that is open for reading and writing. */
  public FileSystem.Created create(String name) {
    return fs.create(InodeId.ROOT, Name.of(name), 0644, O_RDWR, CALLER);
  }

  public InodeId make(String name, String content) {
    return make(InodeId.ROOT, name, content);
  }

  public InodeId make(InodeId directory, String name, String content) {
    FileSystem.Created created = fs.create(directory, Name.of(name), 0644, O_RDWR, CALLER);
    try (OpenFile file = created.file()) {
      write(file, 0, content);
    }
    return created.attributes().inode();
  }

  public OpenFile open(InodeId inode, int flags) {
    return fs.open(inode, flags, CALLER);
  }

  public Attributes lookup(String name) {
    return fs.lookup(InodeId.ROOT, Name.of(name));
  }

  public void unlink(String name) {
    fs.unlink(InodeId.ROOT, Name.of(name));
  }

  public long size(InodeId inode) {
    return fs.attributes(inode).size();
  }

  public void write(OpenFile file, long offset, String text) {
    send(file, offset, text, false);
  }

  public void append(OpenFile file, String text) {
    send(file, 0, text, true);
  }

  private void send(OpenFile file, long offset, String text, boolean append) {
    byte[] bytes = text.getBytes(StandardCharsets.ISO_8859_1);
    try (TransferBuffer buffer = fs.newBuffer(bytes.length + 8)) {
      RawMemory.put(buffer.address() + 8, bytes, 0, bytes.length);
      file.write(offset, buffer, 8, bytes.length, append);
    }
  }

  long copy(OpenFile source, long from, OpenFile target, long to, long length) {
    try (TransferBuffer buffer = fs.newBuffer(8)) {
      return target.copyFrom(source, from, to, length, buffer);
    }
  }

  String read(OpenFile file, long offset, int length) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    try (TransferBuffer buffer = fs.newBuffer(Math.max(1, length))) {
      file.read(
          offset,
          length,
          buffer,
          (address, count) -> {
            byte[] bytes = new byte[count];
            RawMemory.get(address, bytes, 0, count);
            out.writeBytes(bytes);
          });
    }
    return out.toString(StandardCharsets.ISO_8859_1);
  }

  public String content(InodeId inode) {
    try (OpenFile file = open(inode, O_RDONLY)) {
      return read(file, 0, 1 << 20);
    }
  }

  /** All names of a directory, asked for {@code perCall} entries at a time. */
  static List<String> list(OpenDirectory directory, int perCall) {
    List<String> names = new ArrayList<>();
    long[] cookie = {0};
    int before;
    do {
      before = names.size();
      int limit = before + perCall;
      directory.list(
          cookie[0],
          (name, inode, type, next) -> {
            if (names.size() == limit) {
              return false;
            }
            names.add(new String(name, StandardCharsets.UTF_8));
            cookie[0] = next;
            return true;
          });
    } while (names.size() > before);
    return names;
  }

  /** The error of an operation; empty if it succeeds. */
  public static Optional<Errno> refusal(Runnable operation) {
    try {
      operation.run();
      return Optional.empty();
    } catch (FsException e) {
      return Optional.of(e.errno());
    }
  }

  static AttributeChange size(long size) {
    return new AttributeChange(null, null, null, size, null, null);
  }

  static AttributeChange mode(int mode) {
    return new AttributeChange(mode, null, null, null, null, null);
  }

  static AttributeChange mtime(@Nullable Instant time) {
    return new AttributeChange(null, null, null, null, null, new TimeChange(time));
  }
}
