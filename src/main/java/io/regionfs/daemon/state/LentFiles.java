package io.regionfs.daemon.state;

import io.regionfs.base.model.CountFormat;
import io.regionfs.base.posix.mounts.OwnTmpfs;
import io.regionfs.memory.SlotLayout;
import io.regionfs.memory.store.files.MemoryDirectory;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;

/** Examines a directory of lent memory while no node uses it. */
final class LentFiles {
  private static final String LOCK = "lock";
  private static final String SLOTS = "slots";
  private static final int READ_BYTES = 1 << 20;

  private LentFiles() {}

  /** The number of files with memory in a node's directory, in all clusters. */
  static long count(Path base) throws IOException {
    if (!Files.isDirectory(base)) {
      return 0;
    }
    long count = 0;
    try (DirectoryStream<Path> clusters = Files.newDirectoryStream(base, Files::isDirectory)) {
      for (Path cluster : clusters) {
        if (Files.exists(cluster.resolve(LOCK))) {
          count +=
              MemoryDirectory.regionsIn(cluster)
                  + MemoryDirectory.regionsIn(RegionLocation.own(cluster));
        }
      }
    }
    return count;
  }

  /**
   * @param directory the directory of one cluster
   * @throws IOException if the files exist without their list, or the list without its files. If
   *     the node started all the same, it would free these files, or forget the missing ones.
   */
  static void checkComplete(Path directory, String giveUp) throws IOException {
    long files =
        MemoryDirectory.regionsIn(directory)
            + MemoryDirectory.regionsIn(RegionLocation.own(directory));
    Path slots = directory.resolve(SLOTS);
    if (files > 0 && !Files.exists(slots)) {
      throw new IOException(
          slots
              + " is missing, the list of the "
              + CountFormat.files(files)
              + " beside it: restore it; "
              + giveUp);
    }
    if (files == 0 && lostItsFiles(directory)) {
      throw new IOException(
          RegionLocation.own(directory)
              + " has none of the files that "
              + slots
              + " lists: mount where it ran before (a container has mounts of its own); if the"
              + " memory is gone, remove "
              + directory
              + ", then the files read EIO and can be removed");
    }
  }

  /**
   * Whether the tmpfs with the files of a cluster is not mounted here, but there should be files.
   */
  private static boolean lostItsFiles(Path directory) throws IOException {
    return Files.isDirectory(RegionLocation.own(directory))
        && !OwnTmpfs.isAt(RegionLocation.own(directory))
        && listedBytes(directory.resolve(SLOTS)) > 0;
  }

  /**
   * Whether the memory of an earlier process is complete.
   *
   * @param directory the directory of one cluster
   */
  static boolean isComplete(Path directory) throws IOException {
    return Files.exists(directory.resolve(SLOTS))
        && (MemoryDirectory.holdsRegions(directory) || !lostItsFiles(directory));
  }

  /** The memory that the files of a cluster use. No node may be using them. */
  static long heldBytes(Path directory) throws IOException {
    Path own = RegionLocation.own(directory);
    if (OwnTmpfs.isAt(own)) {
      FileStore store = Files.getFileStore(own);
      return store.getTotalSpace() - store.getUnallocatedSpace();
    }
    return listedBytes(directory.resolve(SLOTS));
  }

  /** The room that a copy of the memory takes on a disk, at most. */
  static long bytesOnDisk(Path directory) throws IOException {
    long slots = Files.size(directory.resolve(SLOTS));
    return heldBytes(directory) + 2 * slots; // each file has a slot and a record of such a size
  }

  private static long listedBytes(Path slots) throws IOException {
    if (!Files.exists(slots)) {
      return 0;
    }
    long bytes = 0;
    ByteBuffer buffer = ByteBuffer.allocate(READ_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    try (FileChannel channel = FileChannel.open(slots)) {
      while (channel.read(buffer.clear()) > 0) {
        buffer.flip();
        for (int at = 0; at + SlotLayout.BYTES <= buffer.limit(); at += SlotLayout.BYTES) {
          if (buffer.getLong(at + SlotLayout.INODE) != 0) {
            bytes += buffer.getLong(at + SlotLayout.ALLOCATED);
          }
        }
      }
    }
    return bytes;
  }
}
