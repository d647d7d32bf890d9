package io.regionfs.base.restart;

import io.regionfs.base.model.InodeId;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.restart.RecordTable.Header;
import io.regionfs.base.restart.RecordTable.Kind;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The files and directories that the kernel has open, and the ids of its backing files. A directory
 * stream needs no position: the kernel names a cookie of the metadata service with each request.
 * Safe for use by many threads.
 */
public final class HandleRecords {
  private final RecordTable table;
  private final Map<Long, Integer> files = new ConcurrentHashMap<>();
  private final Map<Long, Integer> directories = new ConcurrentHashMap<>();
  private final Map<Integer, Integer> backings = new ConcurrentHashMap<>();

  /** By the request that has opened them. */
  private final Map<Long, List<File>> inheritedFiles;

  private final Map<Long, List<Directory>> inheritedDirectories;

  /**
   * The components are the fields of the record, in their order.
   *
   * @param request that has opened it. If the kernel sends that again, it has never got the handle.
   * @param flags of open(2)
   * @param backingId 0: the file is not passed through
   * @param cached whether reads go through the page cache
   * @param thread that has opened it
   */
  public record File(
      long handle,
      InodeId inode,
      long request,
      int flags,
      int backingId,
      boolean cached,
      int thread) {
    public boolean isWritten() {
      return (flags & LibC.O_ACCMODE) != 0;
    }
  }

  /** As {@link File}. */
  public record Directory(long handle, InodeId inode, long request) {}

  HandleRecords(RecordTable table) {
    this.table = table;
    table.all(Kind.FILE).forEach(slot -> files.put(table.get(slot, 0), slot));
    table.all(Kind.DIRECTORY).forEach(slot -> directories.put(table.get(slot, 0), slot));
    table.all(Kind.BACKING).forEach(slot -> backings.put((int) table.get(slot, 0), slot));
    inheritedFiles = files().stream().collect(Collectors.groupingByConcurrent(File::request));
    inheritedDirectories =
        directories().stream().collect(Collectors.groupingByConcurrent(Directory::request));
  }

  public void opened(File file) {
    count(file.handle);
    files.put(
        file.handle,
        table.add(
            Kind.FILE,
            file.handle,
            file.inode.value(),
            file.request,
            file.flags,
            file.backingId,
            file.cached ? 1 : 0,
            file.thread));
  }

  public void opened(Directory directory) {
    count(directory.handle);
    directories.put(
        directory.handle,
        table.add(Kind.DIRECTORY, directory.handle, directory.inode.value(), directory.request));
  }

  private void count(long handle) {
    synchronized (table) {
      table.set(
          Header.LAST_HANDLE, Math.max(table.get(Header.LAST_HANDLE), handle >>> Integer.SIZE));
    }
  }

  /** The largest high half that a handle has had. */
  public long lastHandleCount() {
    return table.get(Header.LAST_HANDLE);
  }

  public void closedFile(long handle) {
    remove(files.remove(handle));
  }

  public void closedDirectory(long handle) {
    remove(directories.remove(handle));
  }

  private void remove(@Nullable Integer slot) {
    if (slot != null) {
      table.remove(slot);
    }
  }

  public List<File> files() {
    return files.values().stream()
        .map(slot ->
            new File(
                table.get(slot, 0),
                new InodeId(table.get(slot, 1)),
                table.get(slot, 2),
                (int) table.get(slot, 3),
                (int) table.get(slot, 4),
                table.get(slot, 5) != 0,
                (int) table.get(slot, 6)))
        .toList();
  }

  public List<Directory> directories() {
    return directories.values().stream()
        .map(slot ->
            new Directory(table.get(slot, 0), new InodeId(table.get(slot, 1)), table.get(slot, 2)))
        .toList();
  }

  /** The inherited files that were opened for a request. Each is returned once. */
  public List<File> filesOf(long request) {
    return Objects.requireNonNullElse(inheritedFiles.remove(request), List.of());
  }

  /** As {@link #filesOf}. */
  public List<Directory> directoriesOf(long request) {
    return Objects.requireNonNullElse(inheritedDirectories.remove(request), List.of());
  }

  /** The kernel has just given out this id. Called for one id after the other. */
  public void openedBacking(int id) {
    backings.put(id, table.add(Kind.BACKING, id));
    table.set(Header.LAST_BACKING, id);
  }

  public void closedBacking(int id) {
    remove(backings.remove(id));
  }

  /**
   * The ids that the kernel may have. It counts them up, so the last one may be without a record.
   */
  public Set<Integer> backings() {
    Set<Integer> ids = new HashSet<>(backings.keySet());
    ids.add((int) table.get(Header.LAST_BACKING) + 1);
    return ids;
  }
}
