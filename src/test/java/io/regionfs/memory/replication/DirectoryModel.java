package io.regionfs.memory.replication;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.regionfs.base.model.AttributeChange;
import io.regionfs.base.model.Attributes;
import io.regionfs.base.model.Caller;
import io.regionfs.base.model.InodeId;
import io.regionfs.base.model.Name;
import io.regionfs.base.posix.RawMemory;
import io.regionfs.fs.FileSystem;
import io.regionfs.fs.OpenDirectory;
import io.regionfs.fs.OpenFile;
import io.regionfs.memory.TransferBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Changes the files of a directory, and knows what must be there: all that has returned, and
 * perhaps the call that has not. Used by one thread at a time.
 */
final class DirectoryModel {
  static final Caller ROOT = new Caller(0, 0, 42);

  private static final int O_RDWR = 2;
  private static final int MOST_BYTES = 1 << 20;

  final InodeId directory;

  private final Random random;
  private Map<String, ByteString> returned = new TreeMap<>();
  private Map<String, ByteString> begun = returned;
  private int names;

  DirectoryModel(InodeId directory, long seed) {
    this.directory = directory;
    this.random = new Random(seed);
  }

  private void step(Consumer<Map<String, ByteString>> effect, Runnable call) {
    begun = new TreeMap<>(returned);
    effect.accept(begun);
    call.run();
    returned = begun;
  }

  /** Makes one random change, which may consist of several calls. */
  void change(FileSystem fs) {
    int kind = returned.isEmpty() ? 0 : random.nextInt(10);
    if (kind < 4) {
      create(fs, kind == 3 ? 70_000 : 3901);
      return;
    }
    String name = List.copyOf(returned.keySet()).get(random.nextInt(returned.size()));
    switch (kind) {
      case 4 -> remove(fs, name);
      case 5 -> rename(fs, name, "f" + random.nextInt(names + 1));
      case 6 -> truncate(fs, name, random.nextInt(5000));
      default -> {
        try (OpenFile file = fs.open(inodeOf(fs, name), O_RDWR, ROOT)) {
          int far = kind == 7 ? 100_000 : 5000;
          write(fs, file, name, kind == 8 ? -1 : random.nextInt(far), 1 + random.nextInt(5000));
        }
      }
    }
  }

  String create(FileSystem fs, int bytes) {
    String name = "f" + names++;
    if (returned.containsKey(name)) {
      remove(fs, name);
    }
    OpenFile[] made = new OpenFile[1];
    step(
        files -> files.put(name, ByteString.EMPTY),
        () -> made[0] = fs.create(directory, Name.of(name), 0644, O_RDWR, ROOT).file());
    try (OpenFile file = made[0]) {
      write(fs, file, name, 0, bytes);
    }
    return name;
  }

  void remove(FileSystem fs, String name) {
    step(files -> files.remove(name), () -> fs.unlink(directory, Name.of(name)));
  }

  private void rename(FileSystem fs, String from, String to) {
    step(
        files -> files.put(to, files.remove(from)),
        () -> fs.rename(directory, Name.of(from), directory, Name.of(to), 0));
  }

  private void truncate(FileSystem fs, String name, int size) {
    AttributeChange change = new AttributeChange(null, null, null, (long) size, null, null);
    step(
        files -> files.put(name, ByteString.copyFrom(Arrays.copyOf(bytesOf(name), size))),
        () -> fs.setAttributes(inodeOf(fs, name), change));
  }

  /** Writes at the end of a file, as another open. */
  void append(FileSystem fs, String name, int length) {
    try (OpenFile file = fs.open(inodeOf(fs, name), O_RDWR, ROOT)) {
      write(fs, file, name, -1, length);
    }
  }

  /**
   * @param offset -1: append
   */
  private void write(FileSystem fs, OpenFile file, String name, int offset, int length) {
    byte[] data = new byte[length];
    random.nextBytes(data);
    byte[] old = bytesOf(name);
    int at = offset < 0 ? old.length : offset;
    byte[] now = Arrays.copyOf(old, Math.max(old.length, at + length));
    System.arraycopy(data, 0, now, at, length);
    try (TransferBuffer buffer = fs.newBuffer(length)) {
      RawMemory.put(buffer.address(), data, 0, length);
      step(
          files -> files.put(name, ByteString.copyFrom(now)),
          () -> file.write(at, buffer, 0, length, offset < 0));
    }
  }

  byte[] bytesOf(String name) {
    return returned.getOrDefault(name, ByteString.EMPTY).toByteArray();
  }

  InodeId inodeOf(FileSystem fs, String name) {
    return fs.inodeOf(directory, Name.of(name));
  }

  List<String> names() {
    return List.copyOf(returned.keySet());
  }

  /** Reads all files. What a call that has not returned has left counts from now on. */
  void check(FileSystem fs) {
    Map<String, ByteString> found = new TreeMap<>();
    for (String name : list(fs, directory)) {
      Attributes file = fs.lookup(directory, Name.of(name));
      found.put(name, read(fs, file.inode()));
      assertThat(file.size()).as("size of " + name).isEqualTo(found.get(name).size());
    }
    assertThat(summary(found)).isIn(summary(returned), summary(begun));
    returned = found;
    begun = found;
  }

  private static String summary(Map<String, ByteString> files) {
    StringBuilder text = new StringBuilder();
    files.forEach(
        (name, bytes) -> text.append(" %s:%d:%x".formatted(name, bytes.size(), bytes.hashCode())));
    return text.toString();
  }

  static List<String> list(FileSystem fs, InodeId directory) {
    List<String> found = new ArrayList<>();
    try (OpenDirectory open = fs.openDirectory(directory)) {
      open.list(0, (name, inode, type, cookie) -> found.add(new String(name, UTF_8)));
    }
    found.removeAll(List.of(".", ".."));
    return found;
  }

  static ByteString read(FileSystem fs, InodeId inode) {
    ByteString.Output out = ByteString.newOutput();
    try (OpenFile file = fs.open(inode, 0, ROOT);
        TransferBuffer buffer = fs.newBuffer(MOST_BYTES)) {
      file.read(
          0,
          MOST_BYTES,
          buffer,
          (address, count) -> {
            byte[] bytes = new byte[count];
            RawMemory.get(address, bytes, 0, count);
            out.write(bytes, 0, count);
          });
    }
    return out.toByteString();
  }
}
