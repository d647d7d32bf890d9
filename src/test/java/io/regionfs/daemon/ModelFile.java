package io.regionfs.daemon;

import static org.assertj.core.api.Assertions.assertThat;

import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.Errno;
import io.regionfs.base.model.FsException;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.ReadSink;
import io.regionfs.memory.TransferBuffer;
import io.regionfs.simulation.NodeHost;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A file of the model test: what it should be, and the calls that programs make on it. */
final class ModelFile {
  static final Caller CALLER = new Caller(1000, 100, 42);
  static final int O_RDONLY = 0;
  static final int O_RDWR = 2;
  static final int O_TRUNC = 01000;

  /** The most that the kernel passes on in one request. */
  static final int REQUEST_BYTES = 1 << 20;

  record Place(InodeId directory, Name name) {}

  final InodeId inode;

  /** Descriptors that stay open from step to step, and so have to follow the layout. */
  final Map<NodeHost, OpenFile> descriptors = new LinkedHashMap<>();

  FileImage image = FileImage.EMPTY;

  /** A node has restarted while the file had memory reserved beyond its end. */
  boolean mayLoseReservation;

  /** Whether it is read as the kernel reads its pages. */
  boolean paged;

  /** Null: it was removed, and lives while it has descriptors. */
  @Nullable Place place;

  ModelFile(InodeId inode, Place place) {
    this.inode = inode;
    this.place = place;
  }

  /** Uses the host's descriptor, or opens one for this call. */
  void use(NodeHost host, int flags, Consumer<OpenFile> call) {
    OpenFile kept = descriptors.get(host);
    if (kept != null) {
      call.accept(kept);
      return;
    }
    try (OpenFile file = host.files().open(inode, flags, CALLER)) {
      call.accept(file);
    }
  }

  void close(NodeHost host) {
    OpenFile file = descriptors.remove(host);
    if (file != null) {
      file.close();
    }
  }

  void write(NodeHost host, int offset, byte[] bytes, boolean append) {
    try (TransferBuffer buffer = host.files().newBuffer(bytes.length)) {
      RawMemory.put(buffer.address(), bytes, 0, bytes.length);
      use(host, O_RDWR, file -> file.write(offset, buffer, 0, bytes.length, append));
    }
  }

  void truncate(NodeHost host, long size) {
    host.files().setAttributes(inode, new AttributeChange(null, null, null, size, null, null));
  }

  byte[] read(NodeHost host, int offset, int length) {
    ByteArrayOutputStream found = new ByteArrayOutputStream();
    ReadSink sink = (address, count) -> found.writeBytes(RawMemory.bytes(address, count));
    try (TransferBuffer buffer = host.files().newBuffer(Math.min(length, REQUEST_BYTES))) {
      use(
          host,
          O_RDONLY,
          file -> {
            for (int done = 0; done < length && found.size() == done; done += REQUEST_BYTES) {
              int bytes = Math.min(length - done, REQUEST_BYTES);
              if (paged) {
                file.readPages((long) offset + done, bytes, buffer, sink);
              } else {
                file.read((long) offset + done, bytes, buffer, sink);
              }
            }
          });
    }
    return found.toByteArray();
  }

  void checkRead(NodeHost host, int offset, int length) {
    byte[] expected = image.read(offset, length);
    byte[] found = read(host, offset, length);
    assertThat(found.length).as("bytes of %s read by %s", this, host).isEqualTo(expected.length);
    int at = Arrays.mismatch(found, expected);
    if (at >= 0) {
      throw new AssertionError(
          "%s reads %d instead of %d at offset %d of %s"
              .formatted(host, found[at], expected[at], offset + at, this));
    }
  }

  /** Checks the name, the size and all bytes. */
  void check(NodeHost host) {
    if (place != null) {
      assertThat(host.files().lookup(place.directory, place.name).inode()).isEqualTo(inode);
    }
    assertThat(host.files().attributes(inode).size())
        .as("size of %s at %s", this, host)
        .isEqualTo(image.size());
    checkRead(host, 0, image.size() + FileImage.PAGE);
  }

  /** A seek may miss a hole, but must not pass data or call it a hole. */
  void checkSeek(NodeHost host, int offset) {
    int size = image.size();
    int data = seek(host, offset, false);
    int hole = seek(host, offset, true);
    if (offset >= size) {
      assertThat(new int[] {data, hole}).as("seeks beyond the end").containsOnly(-1);
      return;
    }
    assertThat(hole).as("SEEK_HOLE").isBetween(offset, size);
    assertThat(image.isZero(hole, Math.min(size, (hole / FileImage.PAGE + 1) * FileImage.PAGE)))
        .as("zeros at the hole at %d", hole)
        .isTrue();
    assertThat(data < 0 ? size - 1 : data).as("SEEK_DATA").isBetween(offset, size - 1);
    assertThat(image.isZero(offset, data < 0 ? size : data))
        .as("zeros before the data at %d", data)
        .isTrue();
  }

  /** -1: ENXIO. */
  private int seek(NodeHost host, int offset, boolean hole) {
    long[] found = {-1};
    try {
      use(host, O_RDONLY, file -> found[0] = file.seek(offset, hole));
    } catch (FsException e) {
      if (e.errno() != Errno.ENXIO) {
        throw e;
      }
    }
    return Math.toIntExact(found[0]);
  }

  @Override
  public String toString() {
    return "file " + inode.value();
  }
}
