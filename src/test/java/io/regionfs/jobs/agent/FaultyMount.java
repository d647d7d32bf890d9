package io.regionfs.jobs.agent;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.base.posix.mounts.MountTable;
import io.regionfs.base.threads.DaemonThreads;
import io.regionfs.testing.Polling;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import jnr.ffi.Pointer;
import ru.serce.jnrfuse.FuseFillDir;
import ru.serce.jnrfuse.FuseStubFS;
import ru.serce.jnrfuse.struct.FileStat;
import ru.serce.jnrfuse.struct.FuseFileInfo;
import ru.serce.jnrfuse.struct.Timespec;

/** Shows a directory at another path, as a file server whose calls fail on demand. */
final class FaultyMount extends FuseStubFS implements AutoCloseable {
  private static final int CWD = AtSyscalls.AT_FDCWD;

  private final Path directory;
  private final List<Fault> faults = new CopyOnWriteArrayList<>();
  private final AtomicInteger waiting = new AtomicInteger();
  private final AtomicInteger mostWaiting = new AtomicInteger();
  private volatile Duration delay = Duration.ZERO;

  enum Call {
    STAT,
    LIST,
    MKDIR,
    CREATE,
    OPEN,
    READ,
    WRITE,
    CLOSE,
    LINK,
    RENAME,
    CHOWN,
    CHMOD,
    SET_TIMES,
    LIST_XATTRS
  }

  private record Fault(Call call, String paths, Errno errno, AtomicInteger left) {}

  private interface Action {
    void run(String file) throws IOException;
  }

  FaultyMount(Path directory, Path mountPoint) throws Exception {
    this.directory = directory;
    String[] options = {"-o", "use_ino,attr_timeout=0,entry_timeout=0,hard_remove,big_writes"};
    DaemonThreads.start(() -> mount(mountPoint, true, false, options), "faulty-mount");
    Polling.await(() -> MountTable.now().contains(mountPoint));
  }

  /**
   * @param paths a regular expression. Paths begin with a slash
   * @return how often the call is still to fail
   */
  @CanIgnoreReturnValue
  AtomicInteger fail(Call call, String paths, Errno errno, int times) {
    faults.add(new Fault(call, paths, errno, new AtomicInteger(times)));
    return faults.getLast().left;
  }

  void delay(Duration ofEachCall) {
    delay = ofEachCall;
  }

  int mostCallsAtOnce() {
    return mostWaiting.get();
  }

  private int run(Call call, String path, Action action) {
    mostWaiting.accumulateAndGet(waiting.incrementAndGet(), Math::max);
    LockSupport.parkNanos(delay.toNanos());
    waiting.decrementAndGet();
    for (Fault fault : faults) {
      if (fault.call == call
          && path.matches(fault.paths)
          && fault.left.getAndUpdate(n -> Math.max(0, n - 1)) > 0) {
        return -fault.errno.code();
      }
    }
    return run(path, action);
  }

  private int run(String path, Action action) {
    try {
      action.run(directory + path);
      return 0;
    } catch (IOException e) {
      return e instanceof SystemCallException failure ? -failure.errno() : -Errno.EIO.code();
    }
  }

  @Override
  public int getattr(String path, FileStat out) {
    return run(
        Call.STAT,
        path,
        file -> {
          var stat = AtSyscalls.stat(file);
          out.st_ino.set(stat.inode());
          out.st_mode.set(stat.type() | stat.mode());
          out.st_nlink.set(stat.links());
          out.st_uid.set(stat.uid());
          out.st_gid.set(stat.gid());
          out.st_size.set(stat.size());
          out.st_blocks.set(stat.allocatedBytes() / 512);
          Instant modified = stat.modified();
          out.st_mtim.tv_sec.set(modified.getEpochSecond());
          out.st_mtim.tv_nsec.set(modified.getNano());
        });
  }

  @Override
  public int readdir(
      String path, Pointer buffer, FuseFillDir fill, long offset, FuseFileInfo info) {
    return run(
        Call.LIST,
        path,
        file -> {
          try (Stream<Path> entries = Files.list(Path.of(file))) {
            entries.forEach(entry -> fill.apply(buffer, "" + entry.getFileName(), null, 0));
          }
        });
  }

  @Override
  public int mkdir(String path, long mode) {
    return run(Call.MKDIR, path, file -> AtSyscalls.makeDirectory(CWD, file, (int) mode));
  }

  @Override
  public int create(String path, long mode, FuseFileInfo info) {
    return run(
        Call.CREATE,
        path,
        file -> LibC.INSTANCE.close(AtSyscalls.open(CWD, file, LibC.O_CREAT, (int) mode)));
  }

  @Override
  public int open(String path, FuseFileInfo info) {
    return run(Call.OPEN, path, _ -> {});
  }

  @Override
  public int read(String path, Pointer buffer, long size, long offset, FuseFileInfo info) {
    AtomicInteger count = new AtomicInteger();
    int status =
        run(
            Call.READ,
            path,
            file -> {
              byte[] all = Files.readAllBytes(Path.of(file));
              count.set(Math.clamp(all.length - offset, 0, (int) size));
              buffer.put(0, all, (int) Math.min(offset, all.length), count.get());
            });
    return status < 0 ? status : count.get();
  }

  @Override
  public int write(String path, Pointer buffer, long size, long offset, FuseFileInfo info) {
    int status =
        run(
            Call.WRITE,
            path,
            file -> {
              byte[] bytes = new byte[(int) size];
              buffer.get(0, bytes, 0, bytes.length);
              try (RandomAccessFile out = new RandomAccessFile(file, "rw")) {
                out.seek(offset);
                out.write(bytes);
              }
            });
    return status < 0 ? status : (int) size;
  }

  @Override
  public int flush(String path, FuseFileInfo info) {
    return run(Call.CLOSE, path, _ -> {});
  }

  @Override
  public int link(String old, String path) {
    return run(Call.LINK, path, file -> AtSyscalls.link(CWD, directory + old, CWD, file));
  }

  @Override
  public int rename(String old, String path) {
    return run(Call.RENAME, path, file -> AtSyscalls.rename(CWD, directory + old, CWD, file, true));
  }

  @Override
  public int unlink(String path) {
    return run(path, file -> AtSyscalls.remove(CWD, file, false));
  }

  @Override
  public int rmdir(String path) {
    return run(path, file -> AtSyscalls.remove(CWD, file, true));
  }

  @Override
  public int chown(String path, long uid, long gid) {
    return run(Call.CHOWN, path, file -> AtSyscalls.setOwner(CWD, file, (int) uid, (int) gid));
  }

  @Override
  public int chmod(String path, long mode) {
    return run(Call.CHMOD, path, file -> AtSyscalls.setMode(CWD, file, (int) mode));
  }

  @Override
  public int utimens(String path, Timespec[] times) {
    Instant modified = Instant.ofEpochSecond(times[1].tv_sec.get(), times[1].tv_nsec.longValue());
    return run(Call.SET_TIMES, path, file -> AtSyscalls.setTimes(CWD, file, null, modified));
  }

  @Override
  public int listxattr(String path, Pointer list, long size) {
    return run(Call.LIST_XATTRS, path, _ -> {});
  }

  @Override
  public void close() {
    umount(); // only starts fusermount
    Polling.await(() -> !MountTable.now().contains(mountPoint));
  }
}
