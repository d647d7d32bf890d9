package io.regionfs.fs.fuse.races;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.regionfs.base.model.Name;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.RawNames;
import io.regionfs.base.posix.Syscalls;
import io.regionfs.base.posix.processes.ProcessInspector;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The absolute paths of the rename that a thread waits in, with one char for each byte. Symbolic
 * links and ".." are not resolved, so a path with them equals that of no dentry.
 */
record RenamePaths(String source, String target) {
  private static final int PATH_MAX = 4_096;

  RenamePaths {
    source = normalize(source);
    target = normalize(target);
  }

  /** Empty if the call is no rename, or the thread's memory cannot be read in time. */
  static Optional<RenamePaths> of(int thread, SystemCall call) {
    return call.isRename()
        ? ProcessInspector.BRIEF.of(
            thread, () -> read(Path.of("/proc/" + thread), call), Optional.empty())
        : Optional.empty();
  }

  private static Optional<RenamePaths> read(Path thread, SystemCall call) {
    try {
      return Optional.of(
          call.number() == Syscalls.RENAME
              ? new RenamePaths(
                  read(thread, AtSyscalls.AT_FDCWD, call.first()),
                  read(thread, AtSyscalls.AT_FDCWD, call.second()))
              : new RenamePaths(
                  read(thread, (int) call.first(), call.second()),
                  read(thread, (int) call.third(), call.fourth())));
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static String read(Path thread, int directory, long address) throws IOException {
    byte[] bytes = new byte[PATH_MAX + 1]; // the last one stays 0
    try (RandomAccessFile memory = new RandomAccessFile(thread.resolve("mem").toFile(), "r")) {
      memory.seek(address);
      if (memory.read(bytes, 0, PATH_MAX) <= 0) {
        throw new IOException("the thread has ended");
      }
    }
    String text = new String(bytes, ISO_8859_1);
    String path = text.substring(0, text.indexOf(0));
    if (path.startsWith("/")) {
      return path;
    }
    Path link = thread.resolve(directory == AtSyscalls.AT_FDCWD ? "cwd" : "fd/" + directory);
    return RawNames.of(Files.readSymbolicLink(link)) + "/" + path;
  }

  private static String join(Path top, List<Name> names) {
    StringBuilder path = new StringBuilder(RawNames.of(top));
    names.forEach(name -> path.append('/').append(new String(name.bytes(), ISO_8859_1)));
    return path.toString();
  }

  /** Leaves one slash after each name. */
  private static String normalize(String path) {
    return (path + "/").replaceAll("/\\.?(?=/)", "");
  }

  /** Whether these are the paths, and the kernel looks the second one up only as the target. */
  boolean are(Path mountPoint, List<Name> from, List<Name> to) {
    return equals(new RenamePaths(join(mountPoint, from), join(mountPoint, to)))
        && !source.startsWith(target);
  }
}
