package io.regionfs.base.posix.processes;

import io.regionfs.base.model.Errno;
import io.regionfs.base.posix.HostFeature;
import io.regionfs.base.posix.HostFeatures;
import io.regionfs.base.posix.LibC;
import io.regionfs.base.posix.RawMemory;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Looks through the shared mappings of another process.
 *
 * <p>Source: PROCMAP_QUERY in linux/fs.h, from Linux 6.11.
 */
public final class SharedMappings {
  private static final long PROCMAP_QUERY = 0xC0686611L;
  private static final long SHARED = 0x08;
  private static final long COVERING_OR_NEXT = 0x10;
  private static final long FILE_BACKED = 0x20;

  /** Offsets in struct procmap_query. */
  private static final int FLAGS = 8;

  private static final int ADDRESS = 16;
  private static final int END = 32;
  private static final int INODE = 64;
  private static final int MAJOR = 72;
  private static final int MINOR = 76;
  private static final int BYTES = 104;

  private SharedMappings() {}

  /**
   * False if the process of this thread certainly has no shared mapping of the file. True also if
   * the thread has ended or may not be examined, and on older kernels.
   */
  public static boolean mayInclude(int thread, int major, int minor, long inode) {
    return !HostFeatures.ofThisProcess().has(HostFeature.MAPS_QUERY)
        || ProcessInspector.BRIEF.of(thread, () -> search(thread, major, minor, inode), true);
  }

  /**
   * How many mappings of the file the process has, shared or private; empty if it hides them. This
   * works on all kernels, but reads the whole list. Source: proc_pid_maps(5).
   */
  public static OptionalLong count(int thread, int major, int minor, long inode) {
    String file = String.format(Locale.ROOT, " %02x:%02x %d ", major, minor, inode);
    return ProcessInspector.BRIEF.of(
        thread, () -> countLinesWith(thread, file), OptionalLong.of(0));
  }

  /**
   * The inodes of a device of which the process has a writable shared mapping. Empty if it hides
   * them or the look is late. Reads the whole list, as {@link #count} does.
   */
  public static Optional<Set<Long>> writable(int thread, int major, int minor) {
    String device = String.format(Locale.ROOT, "%02x:%02x", major, minor);
    return ProcessInspector.BRIEF.of(thread, () -> readWritable(thread, device), Optional.empty());
  }

  private static Optional<Set<Long>> readWritable(int thread, String device) {
    try (BufferedReader maps = open(thread)) {
      return Optional.of(
          maps.lines()
              .filter(line -> line.contains(device))
              .map(line -> line.split(" ", 6)) // range, permissions, offset, device, inode, path
              .filter(row -> row[3].equals(device) && row[1].contains("w") && row[1].endsWith("s"))
              .map(row -> Long.parseUnsignedLong(row[4]))
              .collect(Collectors.toSet()));
    } catch (AccessDeniedException e) {
      return Optional.empty();
    } catch (IOException | UncheckedIOException e) {
      return Optional.of(Set.of()); // the thread has ended
    }
  }

  private static BufferedReader open(int thread) throws IOException {
    return Files.newBufferedReader(
        Path.of("/proc/" + thread + "/maps"), StandardCharsets.ISO_8859_1);
  }

  private static OptionalLong countLinesWith(int thread, String text) {
    try (BufferedReader maps = open(thread)) {
      return OptionalLong.of(maps.lines().filter(line -> line.contains(text)).count());
    } catch (AccessDeniedException e) {
      return OptionalLong.empty();
    } catch (IOException | UncheckedIOException e) {
      return OptionalLong.of(0); // the thread has ended
    }
  }

  private static boolean search(int thread, int major, int minor, long inode) {
    int maps = LibC.INSTANCE.open("/proc/" + thread + "/maps", LibC.O_RDONLY | LibC.O_CLOEXEC, 0);
    if (maps < 0) {
      return true;
    }
    long query = RawMemory.allocate(BYTES);
    try {
      RawMemory.fill(query, BYTES, (byte) 0);
      RawMemory.putLong(query, BYTES);
      RawMemory.putLong(query + FLAGS, SHARED | COVERING_OR_NEXT | FILE_BACKED);
      while (LibC.INSTANCE.ioctl(maps, PROCMAP_QUERY, query) == 0) {
        if (RawMemory.getLong(query + INODE) == inode
            && RawMemory.getInt(query + MAJOR) == major
            && RawMemory.getInt(query + MINOR) == minor) {
          return true;
        }
        RawMemory.putLong(query + ADDRESS, RawMemory.getLong(query + END));
      }
      return LibC.errno() != Errno.ENOENT.code();
    } finally {
      RawMemory.free(query);
      LibC.INSTANCE.close(maps);
    }
  }
}
