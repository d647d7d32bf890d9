package io.regionfs.fs.pages;

import io.regionfs.testing.cluster.SharedCluster;
import io.regionfs.testing.cluster.Shell;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A mapping whose stores exceed a quota. */
class RefusedStoresIT extends SharedCluster {
  /** Stores twice as much as the quota allows. Then a new file takes all of it. */
  private static final String BEYOND_QUOTA =
      """
      import errno, mmap, os, subprocess, sys, time
      def outcome(call, *arguments):
          try:
              call(*arguments)
          except OSError as error:
              return errno.errorcode[error.errno]
      home, path, first = sys.argv[1:]
      with open(home, "wb") as made:
          made.write(b"old")
          made.truncate(2 << 20)
      file = os.open(path, os.O_RDWR)
      pages = mmap.mmap(file, 0)
      pages[:] = b"x" * len(pages)
      if first == "msync":
          assert outcome(pages.flush) == "EDQUOT"
      else:
          subprocess.run([first, path], stdout=subprocess.DEVNULL)
          os.getxattr(home, "user.regionfs.write_back")
          assert subprocess.run(["sync", path], stderr=subprocess.DEVNULL).returncode == 1
      end = time.monotonic() + 30
      while pages[:] != open(home, "rb").read():
          assert time.monotonic() < end, "the mapping keeps bytes that the file lacks"
          time.sleep(0.05)
      other = os.dup(file)
      assert outcome(os.close, file) == "EDQUOT"
      assert outcome(os.close, other) is None
      pages.close()
      os.unlink(path)
      # The kernel reports the last close in the background.
      while (room := os.statvfs(os.path.dirname(path))).f_bavail < room.f_blocks:
          assert time.monotonic() < end, "the removed file keeps its quota"
          time.sleep(0.01)
      with open(path, "wb") as next_file:
          next_file.write(bytes(1 << 20))
      """;

  @ParameterizedTest
  @CsvSource({"msync, 2", "cat, 2", "msync, 1"})
  void refusedStoresLeaveTheMappingAndFailTheWritersCloseWhoeverHearsOfThemFirst(
      String first, int writer) throws Exception {
    String name = first + writer;
    Path directory = cluster.mnt(1).resolve(name);
    cluster.exec(1, "mkdir", directory).succeeded();
    cluster.exec(1, Shell.REGIONFS, "quota", "set", directory, "--bytes", "1M").succeeded();
    Path mapped = cluster.mnt(writer).resolve(name).resolve("f");
    cluster
        .exec(writer, "/usr/bin/python3", "-c", BEYOND_QUOTA, directory.resolve("f"), mapped, first)
        .succeeded();
  }

  /** Every second page, so that each is written back in a request of its own. */
  private static final String SCATTERED =
      """
      import errno, mmap, os, sys, time
      file = os.open(sys.argv[1], os.O_RDWR | os.O_CREAT)
      os.ftruncate(file, 6000 * mmap.PAGESIZE)
      pages = mmap.mmap(file, 0)
      pages[::2 * mmap.PAGESIZE] = b"x" * 3000
      try:
          pages.flush()
          sys.exit("all stores fit")
      except OSError as error:
          assert error.errno == errno.EDQUOT
      end = time.monotonic() + 60
      while pages[:] != open(sys.argv[2], "rb").read():
          assert time.monotonic() < end, "the mapping keeps bytes that the file lacks"
          time.sleep(0.2)
      """;

  @Test
  void moreRefusedWriteBacksThanANodeHasThreadsAllEnd() throws Exception {
    Path directory = cluster.mnt(1).resolve("scattered");
    cluster.exec(1, "mkdir", directory).succeeded();
    cluster.exec(1, Shell.REGIONFS, "quota", "set", directory, "--bytes", "1M").succeeded();
    Path mapped = cluster.mnt(2).resolve("scattered/f");
    cluster
        .exec(2, "/usr/bin/python3", "-c", SCATTERED, mapped, directory.resolve("f"))
        .succeeded();
  }
}
