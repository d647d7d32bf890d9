package io.regionfs.copy.persist;

import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.Members;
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

/** The files of a generation. Small files are read ahead. For one thread. */
final class GenerationReader implements Members, Closeable {
  private static final int SMALL_BYTES = 1 << 20;
  private static final int FILES_AHEAD = 32;

  private final StoredBytes stored;
  private final Predicate<ArchivedFile> skipped;
  private final List<Manifest.Entry> entries;
  private final ExecutorService readers = DaemonThreads.pool(FILES_AHEAD, "regionfs-load");
  private final Map<Integer, Future<byte[]>> ahead = new HashMap<>();
  private int index = -1;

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
    ahead.remove(index++);
    return index < entries.size() ? entries.get(index).file() : null;
  }

  @Override
  public ArchivedFile.Contents contentsOf(ArchivedFile current) {
    Manifest.Entry entry = entries.get(index);
    return stored.contentsOf(entry, () -> open(entry));
  }

  /** The next cluster of a job has other hosts. */
  @Override
  public boolean requiresPlacement() {
    return false;
  }

  private PersistTarget.Stored open(Manifest.Entry current) throws IOException {
    for (int i = index; i < Math.min(entries.size(), index + FILES_AHEAD); i++) {
      Manifest.Entry entry = entries.get(i);
      if (entry.file().size() > 0
          && entry.file().size() <= SMALL_BYTES
          && !ahead.containsKey(i)
          && !skipped.test(entry.file())) {
        ahead.put(i, readers.submit(() -> readSmall(entry)));
      }
    }
    Future<byte[]> small = ahead.get(index);
    try {
      return small == null ? stored.openRanges(current) : new InMemory(small.get());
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

  private static final class InMemory implements PersistTarget.Stored {
    private final byte[] bytes;

    InMemory(byte[] bytes) {
      this.bytes = bytes;
    }

    @Override
    public void fill(ByteBuffer into, long offset) {
      into.put(bytes, (int) offset, Math.min(into.remaining(), bytes.length - (int) offset));
    }

    @Override
    public void close() {}
  }

  @Override
  public void close() {
    readers.shutdownNow();
  }
}
