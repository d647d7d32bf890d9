package io.regionfs.persist;

import io.regionfs.archive.ArchivedFile;
import io.regionfs.archive.Checksum;
import io.regionfs.archive.Members;
import io.regionfs.archive.Segment;
import io.regionfs.threads.DaemonThreads;
import java.io.ByteArrayInputStream;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Reads the files of a generation and checks them. Small files are read ahead. For one thread. */
final class GenerationReader implements Members, Closeable {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final int FILES_AHEAD = 32;

  private static final ThreadLocal<byte[]> BYTES =
      ThreadLocal.withInitial(() -> new byte[BUFFER_BYTES]);
  private static final ThreadLocal<ByteBuffer> BUFFER =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(BUFFER_BYTES));

  private final StoredBytes stored;
  private final Predicate<ArchivedFile> skipped;
  private final List<Manifest.Entry> entries;
  private final ExecutorService readers = DaemonThreads.pool(FILES_AHEAD, "regionfs-load");
  private final Map<Integer, Future<byte[]>> ahead = new HashMap<>();
  private final byte[] bytes = BYTES.get();
  private final ByteBuffer buffer = BUFFER.get();
  private int index = -1;

  // Of the current file:
  private @Nullable InputStream in;
  private Checksum checksum = new Checksum();
  private long position;
  private int segment;

  /**
   * @param skipped the files that are not worth reading ahead
   */
  GenerationReader(
      StoredBytes stored, List<Manifest.Entry> entries, Predicate<ArchivedFile> skipped) {
    this.stored = stored;
    this.entries = entries;
    this.skipped = skipped;
  }

  /** Directories, files as they were written, links: a load that ends early has no early marker. */
  static List<Manifest.Entry> inLoadOrder(Manifest manifest) {
    Comparator<ArchivedFile> written =
        Comparator.comparing(ArchivedFile::modified).thenComparingLong(file -> -file.size());
    return Stream.of(
            manifest.entries().stream().filter(entry -> entry.file().isDirectory()),
            manifest.files().stream().sorted(Comparator.comparing(Manifest.Entry::file, written)),
            manifest.entries().stream()
                .filter(entry -> !entry.file().isDirectory() && !entry.file().isFile()))
        .flatMap(part -> part)
        .toList();
  }

  @Override
  public @Nullable ArchivedFile next() throws IOException {
    closeFile();
    ahead.remove(index++);
    checksum = new Checksum();
    position = 0;
    segment = 0;
    return index < entries.size() ? entries.get(index).file() : null;
  }

  @Override
  public ByteBuffer data(long most) throws IOException {
    Segment current = entries.get(index).file().segments().get(segment);
    skipTo(current.offset());
    int length = (int) Math.min(most, BUFFER_BYTES);
    read(length);
    if (position == current.offset() + current.length()) {
      segment++;
    }
    return buffer.clear().put(bytes, 0, length).flip();
  }

  @Override
  public void verify() throws IOException {
    skipTo(entries.get(index).file().size());
    if (checksum.value() != entries.get(index).checksum()) {
      throw stored.damaged(entries.get(index), "has a wrong checksum");
    }
  }

  /** The next cluster of a job has other hosts. */
  @Override
  public boolean requiresPlacement() {
    return false;
  }

  private void skipTo(long offset) throws IOException {
    while (position < offset) {
      read((int) Math.min(offset - position, BUFFER_BYTES));
    }
  }

  private void read(int length) throws IOException {
    stored.requireWanted();
    if (in == null) {
      in = open();
    }
    if (in.readNBytes(bytes, 0, length) < length) {
      throw stored.damaged(entries.get(index), "is too short");
    }
    checksum.add(ByteBuffer.wrap(bytes, 0, length));
    position += length;
  }

  private InputStream open() throws IOException {
    for (int i = index; i < Math.min(entries.size(), index + FILES_AHEAD); i++) {
      Manifest.Entry entry = entries.get(i);
      if (entry.file().size() > 0
          && entry.file().size() <= BUFFER_BYTES
          && !ahead.containsKey(i)
          && !skipped.test(entry.file())) {
        ahead.put(i, readers.submit(() -> readSmall(entry)));
      }
    }
    Future<byte[]> small = ahead.get(index);
    try {
      return small == null
          ? stored.open(entries.get(index))
          : new ByteArrayInputStream(small.get());
    } catch (ExecutionException e) {
      throw e.getCause() instanceof IOException cause ? cause : new IOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new InterruptedIOException("interrupted");
    }
  }

  private byte[] readSmall(Manifest.Entry entry) throws IOException {
    try (InputStream file = stored.open(entry)) {
      return file.readNBytes((int) entry.file().size());
    }
  }

  private void closeFile() throws IOException {
    InputStream open = in;
    in = null;
    if (open != null) {
      open.close();
    }
  }

  @Override
  public void close() throws IOException {
    readers.shutdownNow();
    closeFile();
  }
}
