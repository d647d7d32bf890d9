package io.regionfs.copy.persist;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.regionfs.base.model.ExtentSet;
import io.regionfs.base.threads.ParallelRanges;
import io.regionfs.copy.archive.ArchivedFile;
import io.regionfs.copy.archive.DataExtent;
import io.regionfs.copy.archive.Members;
import io.regionfs.copy.archive.snapshot.RangeChecksums;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * Finds the bytes of a generation's files, also after its keys were pruned: newer generations may
 * have them under others. Thread-safe.
 */
final class StoredBytes {
  private static final String PRUNED =
      "is missing: if a running 'persist' has pruned it, load a newer generation, or raise --keep";

  private final PersistTarget target;
  private final BooleanSupplier cancelled;

  @GuardedBy("this")
  private final Map<Manifest.Contents, String> newestKeys = new HashMap<>();

  @GuardedBy("this")
  private final Map<String, Manifest.Entry> newestByName = new HashMap<>();

  private final Set<String> missingKeys = ConcurrentHashMap.newKeySet();

  @GuardedBy("this")
  private Set<Long> searched = Set.of();

  StoredBytes(PersistTarget target, BooleanSupplier cancelled) {
    this.target = target;
    this.cancelled = cancelled;
  }

  private interface Opener<T> {
    T open(String key) throws IOException;
  }

  InputStream open(Manifest.Entry entry) throws IOException {
    return open(entry, target::open);
  }

  ArchivedFile.Contents contentsOf(Manifest.Entry entry) {
    return contentsOf(entry, () -> openRanges(entry));
  }

  /** Opens the stored copy of one file. */
  interface Opening {
    PersistTarget.Stored open() throws IOException;
  }

  ArchivedFile.Contents contentsOf(Manifest.Entry entry, Opening opening) {
    return out -> new StoredFile(this, entry).copy(opening, out);
  }

  PersistTarget.Stored openRanges(Manifest.Entry entry) throws IOException {
    return open(entry, target::openRanges);
  }

  private <T> T open(Manifest.Entry entry, Opener<T> opener) throws IOException {
    Set<String> tried = new HashSet<>();
    for (String key = entry.key(); tried.add(key); key = otherKey(entry, tried)) {
      try {
        return opener.open(key);
      } catch (NoSuchFileException e) {
        missingKeys.add(key);
        requireWanted();
      }
    }
    throw damaged(entry, PRUNED);
  }

  private synchronized String otherKey(Manifest.Entry entry, Set<String> tried) throws IOException {
    while (tried.contains(keyFor(entry))) {
      Set<Long> numbers = Generation.numbers(target);
      if (numbers.equals(searched)) {
        break;
      }
      newestKeys.clear();
      newestByName.clear();
      for (long number : numbers) {
        for (Manifest.Entry file :
            Generation.manifestOf(target, number).map(Manifest::files).orElse(List.of())) {
          newestKeys.put(file.contents(), file.key());
          newestByName.put(file.file().name(), file);
        }
      }
      searched = numbers;
    }
    return keyFor(entry);
  }

  /**
   * A longer file of the same name may be a log that begins with the bytes. The checksum decides.
   */
  @GuardedBy("this")
  private String keyFor(Manifest.Entry entry) {
    Manifest.Entry later = newestByName.getOrDefault(entry.name(), entry);
    return newestKeys.getOrDefault(
        entry.contents(), (later.file().size() > entry.file().size() ? later : entry).key());
  }

  private void requireWanted() throws InterruptedIOException {
    if (cancelled.getAsBoolean()) {
      throw new InterruptedIOException("interrupted");
    }
  }

  private Members.DamagedException damaged(Manifest.Entry entry, String how) {
    return new Members.DamagedException(
        target + "/" + entry.key() + " " + (missingKeys.contains(entry.key()) ? PRUNED : how));
  }

  /** Copies one file of a generation out of the target, its ranges in parallel, and checks it. */
  private static final class StoredFile {
    private static final int BUFFER_BYTES = 1 << 20;
    private static final ThreadLocal<ByteBuffer> BUFFER =
        ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(BUFFER_BYTES));

    private final StoredBytes stored;
    private final Manifest.Entry entry;
    private final ExtentSet data = new ExtentSet();
    private final RangeChecksums checksum = new RangeChecksums();

    StoredFile(StoredBytes stored, Manifest.Entry entry) {
      this.stored = stored;
      this.entry = entry;
      for (DataExtent extent : entry.file().segments()) {
        data.add(extent.offset(), extent.offset() + extent.length());
      }
    }

    void copy(Opening opening, ArchivedFile.Sink out) throws IOException {
      long size = entry.file().size();
      if (size > 0) {
        try (PersistTarget.Stored in = opening.open()) {
          boolean inOrder = in.needsOrder() || ParallelRanges.MOST_THREADS == 1;
          long rangeBytes = inOrder ? ParallelRanges.UNDIVIDED : ParallelRanges.BYTES;
          if (size > rangeBytes || data.end() < size) {
            out.extend(size); // first, because the kernel runs writes that extend a file in turn
          }
          ParallelRanges.forEach(0, size, rangeBytes, (from, to) -> copy(in, from, to, out));
        }
      }
      if (checksum.value() != entry.checksum()) {
        throw stored.damaged(entry, "has a wrong checksum");
      }
    }

    private void copy(PersistTarget.Stored in, long from, long to, ArchivedFile.Sink out)
        throws IOException {
      ByteBuffer buffer = BUFFER.get();
      for (long at = from; at < to; at += BUFFER_BYTES) {
        stored.requireWanted();
        in.fill(buffer.clear().limit((int) Math.min(BUFFER_BYTES, to - at)), at);
        if (buffer.hasRemaining()) {
          throw stored.damaged(entry, "is too short");
        }
        checksum.add(buffer.flip(), at);
        writeData(buffer, at, out);
      }
    }

    private void writeData(ByteBuffer bytes, long offset, ArchivedFile.Sink out)
        throws IOException {
      long end = offset + bytes.limit();
      for (long at = data.nextMember(offset); at >= 0 && at < end; ) {
        long to = Math.min(end, data.nextGap(at));
        out.write(bytes.slice((int) (at - offset), (int) (to - at)), at);
        at = data.nextMember(to);
      }
    }
  }
}
