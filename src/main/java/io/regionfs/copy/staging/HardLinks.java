package io.regionfs.copy.staging;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.AtSyscalls;
import io.regionfs.base.posix.FileStat;
import io.regionfs.base.posix.SystemCallException;
import io.regionfs.copy.archive.DirectorySink;
import io.regionfs.copy.archive.FileIdentity;
import java.util.HashMap;
import java.util.Map;

/** The finished copies of files that have several names. For one thread. */
final class HardLinks {
  private record Copy(String path, FileStat stat) {}

  private final Map<FileIdentity, Copy> bySource = new HashMap<>();

  /** The copy of a file has got its path, and is in this directory of the sink. */
  void onCopied(FileStat source, String path, int parent, String name) throws SystemCallException {
    if (source.links() > 1) {
      bySource.put(FileIdentity.of(source), new Copy(path, AtSyscalls.stat(parent, name)));
    }
  }

  /**
   * Gives an earlier copy of the file a further name. False if there is none, if another program
   * has replaced it, or if the sink refuses the link: this name then needs a copy of its own.
   */
  boolean tryLink(FileStat source, DirectorySink sink, int parent, String name)
      throws SystemCallException {
    Copy earlier = bySource.get(FileIdentity.of(source));
    if (earlier == null) {
      return false;
    }
    try {
      sink.link(earlier.path, parent, name);
    } catch (SystemCallException e) {
      if (e.errno() == Errno.ESTALE.code() || e.errno() == Errno.EINTR.code()) {
        throw e;
      }
      return false; // filesystems without hard links give many different errors
    }
    // Not all filesystems have lasting inode numbers.
    FileStat linked = AtSyscalls.stat(parent, name);
    if (linked.size() == earlier.stat.size() && linked.modified().equals(earlier.stat.modified())) {
      return true;
    }
    AtSyscalls.remove(parent, name, false);
    return false;
  }
}
