package io.regionfs.copy.archive;

import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.Exclusions;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.DaemonThreads;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves everything below a directory. One thread finds the names, many open and read the files
 * ahead, and the caller's writes the archive in the order in which they were found. So the time
 * that each file waits for other hosts does not add up.
 */
public final class TreeSaver implements AutoCloseable {
  private static final String SOCKET = "it is a socket, which only its program can make again";
  private static final Logger LOG = LoggerFactory.getLogger(TreeSaver.class);
  private static final int READERS = 16;

  /** How many files are read ahead. */
  private static final int FILES_AHEAD = 128;

  /** The first bytes of a file, which are read together with its attributes. */
  private static final int FIRST_BYTES = 256 << 10;

  private static final int PART_BYTES = 1 << 20;
  private static final int MOST_HIDDEN_BYTES = TarReader.MOST_HEADER_BYTES - (1 << 20);
  private static final int PARTS_AHEAD = 8;
  private static final long FINDER_CHECK_MILLIS = 100;
  private static final long END_MILLIS = 2000;

  private final int root;
  private final NameFinder.Scope scope;
  private final boolean expectsLostStores;
  private final Progress progress;
  private final ExecutorService readers =
      Executors.newFixedThreadPool(READERS, DaemonThreads.numbered("regionfs-save"));
  private final BlockingQueue<Found> found = new ArrayBlockingQueue<>(FILES_AHEAD);
  private final FutureTask<@Nullable Void> finding = new FutureTask<>(this::find);
  private final Thread finder = DaemonThreads.create(finding, "regionfs-save-names");

  /** Names of files with several names, which are in the archive. */
  private final Map<FileIdentity, String> linked = new HashMap<>();

  /** The files that readers have opened, and that are not in the archive yet. By name. */
  private final Map<String, SavedFile> open = new ConcurrentHashMap<>();

  private final StripedDirectories striped = new StripedDirectories();

  /**
   * @param file null: there are no more
   */
  private record Found(String name, @Nullable Future<Start> file) {}

  /**
   * A file with its first bytes, which show whether it can be read at all.
   *
   * @param version before the file was opened: see {@link MountAttributes#version}
   */
  private record Start(
      SavedFile file, ByteBuffer first, @Nullable String version, LostStores.@Nullable Loss loss) {}

  /**
   * Has all hosts write their mappings back, so that the archive gets all earlier stores.
   *
   * @param directory its path
   */
  public TreeSaver(String directory, Progress progress) throws IOException {
    this.root = AtSyscalls.openDirectory(directory);
    this.progress = progress;
    this.scope = NameFinder.Scope.ofTop(root);
    try {
      LostStores.writeBackAll(root);
      this.expectsLostStores = LostStores.mayExist(root);
    } catch (IOException e) {
      LibC.INSTANCE.close(root);
      throw e;
    }
  }

  /**
   * Writes the archive. What cannot be read is left out and noted.
   *
   * @param out the caller closes it
   * @param path of the archive, which is left out; null: it may be a pipe
   * @throws IOException if the archive cannot be written
   */
  public void save(FileChannel out, @Nullable String path) throws IOException {
    TarWriter writer = new TarWriter(out, path != null);
    if (path != null) {
      linked.put(FileIdentity.of(AtSyscalls.stat(path)), "");
    }
    finder.start();
    try {
      Found next = next();
      while (next.file != null) {
        save(next.name, next.file, writer);
        next = next();
      }
    } catch (InterruptedException e) {
      throw interrupted();
    }
    writer.finish();
  }

  /** Whether the archive has all bytes. A socket has none. */
  public boolean hasSavedAllBytes() {
    return progress.problems().stream().allMatch(problem -> problem.reason().equals(SOCKET));
  }

  // ---- finding and reading ahead

  /** Looks twice: a program may move a file into a directory that has been listed already. */
  private @Nullable Void find() throws InterruptedException {
    Set<String> known = new HashSet<>();
    for (Progress notes : List.of(progress, new Progress())) {
      new NameFinder(root, Exclusions.NONE, scope, notes)
          .findAll(name -> {
            if (known.add(name)) {
              found.put(new Found(name, readers.submit(() -> start(name))));
            }
          });
    }
    found.put(new Found("", null));
    return null;
  }

  /** Fails if the thread that finds the names has failed. */
  private Found next() throws IOException, InterruptedException {
    while (true) {
      Found next = found.poll(FINDER_CHECK_MILLIS, TimeUnit.MILLISECONDS);
      if (next != null) {
        return next;
      }
      try {
        if (finding.isDone()) {
          finding.get();
        }
      } catch (ExecutionException e) {
        throw new IOException("its files could not be listed: " + reason("", e), e);
      }
    }
  }

  @SuppressWarnings("MustBeClosedChecker") // closed when it is in the archive
  private Start start(String name) throws SystemCallException {
    String version = name.isEmpty() ? null : versionOf(name);
    SavedFile file = SavedFile.open(root, name);
    try {
      LostStores.Loss loss =
          expectsLostStores && file.stat().isFile() ? LostStores.of(file.descriptor()) : null;
      Start start = new Start(file, ByteBuffer.wrap(first(file)), version, loss);
      open.put(name, file);
      return start;
    } catch (SystemCallException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  private @Nullable String versionOf(String name) {
    try {
      return MountAttributes.version(root, name);
    } catch (SystemCallException e) {
      return null; // opening it fails, too, and says why
    }
  }

  private static byte[] first(SavedFile file) throws SystemCallException {
    List<DataExtent> extents = file.described().segments();
    if (extents.isEmpty()) {
      file.requireReadable();
    }
    return extents.isEmpty()
        ? new byte[0]
        : file.read(extents.get(0).offset(), (int) Math.min(extents.get(0).length(), FIRST_BYTES));
  }

  // ---- writing

  private void save(String name, Future<Start> reading, TarWriter writer)
      throws IOException, InterruptedException {
    Start start;
    try {
      start = reading.get();
    } catch (ExecutionException e) {
      boolean isRefused = !name.isEmpty() && LostStores.of(root, name) == LostStores.Loss.REFUSED;
      progress.problem(
          name, "it is missing: " + (isRefused ? LostStores.Loss.REFUSED.reason : reason(name, e)));
      return;
    }
    SavedFile file = start.file;
    FileIdentity identity = FileIdentity.of(file.stat());
    String earlier = linked.get(identity);
    if (file.stat().type() == FileStat.SOCKET) {
      progress.problem(name, SOCKET);
    } else if (start.loss != null) {
      progress.problem(name, "it is missing: " + start.loss.reason);
    } else if (earlier == null) {
      write(start, writer);
      if (file.stat().links() > 1 && !file.stat().isDirectory()) {
        linked.put(identity, name);
      }
    } else if (!earlier.isEmpty()) {
      writer.begin(file.described().linkedTo(earlier));
      writer.end();
      progress.file(false);
    }
    open.remove(name); // after a failure, readers may still use it
    file.close();
  }

  private void write(Start read, TarWriter writer) throws IOException, InterruptedException {
    SavedFile file = read.file;
    String name = file.described().name();
    long start = writer.position();
    writer.begin(striped.mark(EffectiveAccessTree.closedIfTop(root, fitting(file.described()))));
    CRC32C written = new CRC32C();
    String failure = writeBytes(file, read.first, writer, written);
    if (failure != null && writer.cutAt(start)) {
      progress.problem(name, "it is missing: " + failure);
      return;
    }
    long missing = writer.end();
    String change = file.descriptor() < 0 ? null : change(read, written);
    if (failure != null || missing > 0) {
      String reason = failure == null ? "it became shorter while it was saved" : failure;
      progress.problem(name, "its last " + missing + " bytes are zeros in the archive: " + reason);
    } else if (change != null) {
      progress.problem(name, change);
    }
    progress.file(!name.isEmpty());
  }

  /** A load would refuse the whole archive for a header that is too long. */
  private ArchivedFile fitting(ArchivedFile file) {
    byte[] hidden = file.xattrs().get(CacheCopyRules.HIDDEN);
    if (hidden == null || hidden.length <= MOST_HIDDEN_BYTES) {
      return file;
    }
    progress.problem(
        file.name(),
        "too many of the origin's names were removed from it, so a load shows them again: use 'regionfs persist'");
    return file.withoutXattr(CacheCopyRules.HIDDEN);
  }

  /** Why the archive may not have the file as it was at one moment; null: it has. */
  private @Nullable String change(Start read, CRC32C written) {
    String change = read.file.change();
    if (change != null || read.version == null) {
      return change;
    }
    try {
      boolean isSame =
          (!read.version.isEmpty() && read.file.hasVersion(read.version))
              || checksum(read.file) == written.getValue();
      return isSame ? null : SavedFile.CHANGED;
    } catch (SystemCallException e) {
      return e.getMessage();
    }
  }

  private static long checksum(SavedFile file) throws SystemCallException {
    CRC32C sum = new CRC32C();
    for (DataExtent part : parts(file.described().segments(), 0)) {
      sum.update(file.read(part.offset(), (int) part.length()));
    }
    return sum.getValue();
  }

  /** Returns why the rest could not be read; null if all is written that there was. */
  private @Nullable String writeBytes(
      SavedFile file, ByteBuffer first, TarWriter writer, CRC32C written)
      throws IOException, InterruptedException {
    Deque<DataExtent> parts = parts(file.described().segments(), first.remaining());
    progress.bytes(first.remaining());
    written.update(first.duplicate());
    writer.write(first);
    Deque<Future<byte[]>> reading = new ArrayDeque<>();
    Deque<DataExtent> read = new ArrayDeque<>();
    while (!parts.isEmpty() || !reading.isEmpty()) {
      while (!parts.isEmpty() && reading.size() < PARTS_AHEAD) {
        DataExtent part = parts.remove();
        read.add(part);
        reading.add(readers.submit(() -> file.read(part.offset(), (int) part.length())));
      }
      byte[] bytes;
      try {
        bytes = reading.remove().get();
      } catch (ExecutionException e) {
        awaitAll(reading);
        return reason(file.described().name(), e);
      }
      written.update(bytes);
      writer.write(ByteBuffer.wrap(bytes));
      progress.bytes(bytes.length);
      if (bytes.length < read.remove().length()) {
        awaitAll(reading);
        return null;
      }
    }
    return null;
  }

  /** The file must stay open until nobody reads it. */
  private static void awaitAll(Deque<Future<byte[]>> reading) throws InterruptedException {
    for (Future<byte[]> one : reading) {
      try {
        one.get();
      } catch (ExecutionException e) {
        LOG.debug("This part is not needed any more", e);
      }
    }
  }

  /** What is left to read after the first bytes. */
  private static Deque<DataExtent> parts(List<DataExtent> extents, long first) {
    Deque<DataExtent> parts = new ArrayDeque<>();
    long skipped = first;
    for (DataExtent extent : extents) {
      long end = extent.offset() + extent.length();
      for (long at = extent.offset() + skipped; at < end; at += PART_BYTES) {
        parts.add(new DataExtent(at, Math.min(PART_BYTES, end - at)));
      }
      skipped = 0;
    }
    return parts;
  }

  private String reason(String name, ExecutionException e) {
    Throwable cause = e.getCause();
    return cause instanceof SystemCallException failure
        ? MountAttributes.reason(root, name, failure)
        : String.valueOf(cause);
  }

  private static IOException interrupted() {
    Thread.currentThread().interrupt();
    return new InterruptedIOException("interrupted");
  }

  /** If a thread hangs in the directory, the descriptors are closed when it returns. */
  @Override
  public void close() {
    finder.interrupt();
    readers.shutdownNow();
    try {
      DaemonThreads.start(this::closeWhenUnused, "regionfs-save-end").join(END_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt(); // that thread goes on
    }
  }

  private void closeWhenUnused() {
    try {
      finder.join();
    } catch (InterruptedException e) {
      throw new IllegalStateException("nobody interrupts this thread", e);
    }
    readers.close();
    open.values().forEach(SavedFile::close);
    LibC.INSTANCE.close(root);
  }
}
