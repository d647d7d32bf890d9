package io.regionfs.copy.persist;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.DropBehind;
import io.regionfs.base.posix.DurableFiles;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.threads.ParallelRanges;
import io.regionfs.copy.archive.EffectiveAccess;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileSystemException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A target in a directory of any filesystem. The directories that it makes at the top are private,
 * and all below them admits whom its source admits. So one chmod shares the generations.
 */
public final class DirectoryTarget implements PersistTarget {
  private static final int BUFFER_BYTES = 1 << 20;
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(BUFFER_BYTES);
  private static final ThreadLocal<ByteBuffer> BUFFER =
      ThreadLocal.withInitial(() -> ByteBuffer.allocateDirect(BUFFER_BYTES));
  private static final Pattern UNFINISHED = Pattern.compile("(.*)\\.regionfs-\\p{XDigit}{16}");

  private final Path top;

  /** Directories with new entries. */
  private final Set<Path> unsynced = ConcurrentHashMap.newKeySet();

  /** The directory is made by the first write. */
  public DirectoryTarget(Path top) {
    this.top = top.toAbsolutePath();
  }

  @Override
  public Map<String, Long> list(String directory) throws IOException {
    Map<String, Long> sizes = new HashMap<>();
    revalidate(top.resolve(directory));
    Files.walkFileTree(
        top.resolve(directory).resolve("."),
        new SimpleFileVisitor<>() {
          @Override
          public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
            if (attributes.isRegularFile()) {
              sizes.put(top.relativize(file).normalize().toString(), attributes.size());
            }
            return FileVisitResult.CONTINUE;
          }

          @Override
          public FileVisitResult visitFileFailed(Path file, IOException e) throws IOException {
            if (e instanceof NoSuchFileException) {
              return FileVisitResult.CONTINUE;
            }
            throw e;
          }

          @Override
          public FileVisitResult postVisitDirectory(Path listed, @Nullable IOException e)
              throws IOException {
            // NFS answers ESTALE if another host has removed the directory meanwhile.
            if (e != null && !Files.notExists(listed)) {
              throw e;
            }
            return FileVisitResult.CONTINUE;
          }
        });
    return sizes;
  }

  /**
   * A client of NFS trusts the names that it has cached, and their absence, for up to a minute. It
   * forgets them when it sees that their directory has changed.
   */
  private void revalidate(Path directory) {
    Path parent = directory.getParent();
    if (parent != null && directory.startsWith(top)) {
      revalidate(parent);
    }
    try {
      var _ = AtSyscalls.stat(AtSyscalls.AT_FDCWD, RawNames.of(directory) + "/.", true);
    } catch (SystemCallException e) {
      return; // it is missing, or the call that follows fails with the reason
    }
  }

  @Override
  public List<String> otherKeys(int most) throws IOException {
    List<String> keys = new ArrayList<>();
    Queue<Path> directories = new ArrayDeque<>(List.of(top));
    int left = most;
    while (!directories.isEmpty() && left > 0) {
      try (DirectoryStream<Path> entries = Files.newDirectoryStream(directories.remove())) {
        for (Iterator<Path> all = entries.iterator(); all.hasNext() && left > 0; left--) {
          Path entry = all.next();
          String key = top.relativize(entry).toString();
          if (Files.isRegularFile(entry) && !TargetKeys.isInOwnDirectory(key)) {
            keys.add(key);
          } else if (Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS)
              && !TargetKeys.isInOwnDirectory(key + "/")) {
            directories.add(entry);
          }
        }
      } catch (FileSystemException | DirectoryIteratorException e) {
        // It is gone, or closed to this user as lost+found is.
      }
    }
    return keys;
  }

  @Override
  public InputStream open(String key) throws IOException {
    Path file = top.resolve(key);
    try {
      return DropBehind.newInputStream(file);
    } catch (NoSuchFileException e) {
      revalidate(file.resolveSibling(""));
      return DropBehind.newInputStream(file);
    }
  }

  @Override
  public Stored openRanges(String key) throws IOException {
    Path file = top.resolve(key);
    try {
      return OpenFile.of(file);
    } catch (NoSuchFileException e) {
      revalidate(file.resolveSibling(""));
      return OpenFile.of(file);
    }
  }

  private record OpenFile(FileChannel in, DropBehind pages) implements Stored {
    static OpenFile of(Path file) throws IOException {
      return new OpenFile(
          FileChannel.open(file, LinkOption.NOFOLLOW_LINKS),
          new DropBehind(file, (ParallelRanges.MOST_THREADS - 1L) * ParallelRanges.BYTES));
    }

    @Override
    public void fill(ByteBuffer into, long offset) throws IOException {
      long at = offset;
      for (int read; into.hasRemaining() && (read = in.read(into, at)) >= 0; ) {
        at += read;
      }
      pages.onPassed(at - offset);
    }

    @Override
    public void close() throws IOException {
      try (pages) {
        in.close();
      }
    }
  }

  @Override
  public void write(String key, long size, Source source) throws IOException {
    Path file = top.resolve(key);
    makeParent(file);
    try (DropBehind pages = new DropBehind(file);
        FileChannel out =
            FileChannel.open(
                file,
                Set.of(StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE),
                TargetModes.PRIVATE_FILE)) {
      ParallelRanges.forEach(
          0,
          size,
          source.needsOrder() ? ParallelRanges.UNDIVIDED : ParallelRanges.BYTES,
          (from, to) -> {
            ByteBuffer buffer = BUFFER.get();
            for (long at = from; at < to; at += BUFFER_BYTES) {
              source.fill(buffer.clear().limit((int) Math.min(BUFFER_BYTES, to - at)), at);
              boolean isHole = buffer.flip().equals(ZEROS) && at + BUFFER_BYTES < size;
              while (!isHole && buffer.hasRemaining()) {
                out.write(buffer, at + buffer.position());
              }
              pages.onPassed(buffer.limit());
            }
          });
      out.force(true);
    }
  }

  private void makeParent(Path file) throws IOException {
    Path directory = Objects.requireNonNull(file.getParent());
    if (!Files.isDirectory(directory)) {
      makeParent(directory);
      if (top.startsWith(directory)) {
        Files.createDirectories(directory);
      } else {
        Files.createDirectories(directory, TargetModes.PRIVATE_DIRECTORY);
      }
    }
    unsynced.add(directory);
  }

  @Override
  public void setAccess(String key, EffectiveAccess source) throws IOException {
    TargetModes.apply(top.resolve(key), source);
  }

  @Override
  public boolean hasLinks() {
    return true;
  }

  @Override
  public boolean link(String existing, String key) throws IOException {
    Path link = top.resolve(key);
    makeParent(link);
    try {
      Files.createLink(link, top.resolve(existing));
      return true;
    } catch (NoSuchFileException e) {
      throw e;
    } catch (FileSystemException e) {
      return false; // filesystems without hard links give many different errors
    }
  }

  @Override
  public void setCurrent(Optional<String> directory) throws IOException {
    Path link = top.resolve(TargetKeys.CURRENT);
    String old = Files.isSymbolicLink(link) ? Files.readSymbolicLink(link).toString() : "";
    boolean isOurs = old.startsWith(TargetKeys.FILES) && TargetKeys.passOf(old).isPresent();
    if (directory.orElse("").equals(old)
        || (!isOurs && Files.exists(link, LinkOption.NOFOLLOW_LINKS))) {
      return;
    }
    Path next = top.resolve(TargetKeys.PLANS + TargetKeys.CURRENT);
    Files.deleteIfExists(next);
    if (directory.isPresent() && makeSymlink(next, directory.get())) {
      Files.move(next, link, StandardCopyOption.ATOMIC_MOVE);
    } else {
      Files.deleteIfExists(link);
    }
  }

  private static boolean makeSymlink(Path link, String content) throws IOException {
    try {
      Files.createSymbolicLink(link, Path.of(content));
      return true;
    } catch (FileSystemException e) {
      return false; // as for hard links
    }
  }

  @Override
  public boolean create(String key, byte[] content) throws IOException {
    return create(key, content, EffectiveAccess.EVERYBODY);
  }

  @Override
  public boolean create(String key, byte[] content, EffectiveAccess source) throws IOException {
    String unfinished = key + ".regionfs-" + TargetKeys.random();
    try {
      write(
          unfinished,
          content.length,
          (into, offset) -> into.put(content, (int) offset, into.remaining()));
      setAccess(unfinished, source);
      flush();
      String from = RawNames.of(top.resolve(unfinished));
      AtSyscalls.rename(
          AtSyscalls.AT_FDCWD, from, AtSyscalls.AT_FDCWD, RawNames.of(top.resolve(key)), false);
      DurableFiles.sync(top.resolve(key).resolveSibling(""));
      return true;
    } catch (SystemCallException e) {
      if (e.errno() == Errno.EEXIST.code()) {
        return false;
      }
      throw e;
    } finally {
      Files.deleteIfExists(top.resolve(unfinished));
    }
  }

  @Override
  public synchronized void flush() throws IOException {
    for (Path directory : List.copyOf(unsynced)) {
      if (Files.isReadable(directory)) { // it may have been pruned
        DurableFiles.sync(directory);
      }
      unsynced.remove(directory);
    }
  }

  @Override
  public void delete(String key) throws IOException {
    Files.deleteIfExists(top.resolve(key));
    deleteEmptyParents(key);
  }

  /** Those at the top stay, with their modes. */
  private void deleteEmptyParents(String key) throws IOException {
    try {
      for (Path at = Path.of(key).getParent();
          at != null && at.getNameCount() > 1;
          at = at.getParent()) {
        if (Files.isDirectory(top.resolve(at), LinkOption.NOFOLLOW_LINKS)) {
          Files.deleteIfExists(top.resolve(at));
        }
      }
    } catch (DirectoryNotEmptyException e) {
      return; // it goes with its last file
    }
  }

  @Override
  public void abortWrite(String key, long size) throws IOException {
    deleteEmptyParents(key);
  }

  @Override
  public void abortCreates(Predicate<String> keys) throws IOException {
    for (String directory : List.of(TargetKeys.MANIFESTS, TargetKeys.PLANS)) {
      for (String key : list(directory).keySet()) {
        Matcher unfinished = UNFINISHED.matcher(key);
        if (unfinished.matches() && keys.test(unfinished.group(1))) {
          delete(key);
        }
      }
    }
  }

  @Override
  public void close() {}

  @Override
  public String toString() {
    return top.toString();
  }
}
